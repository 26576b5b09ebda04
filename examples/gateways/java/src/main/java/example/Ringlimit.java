package example;

import io.netty.channel.ChannelOption;
import io.netty.channel.ConnectTimeoutException;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.File;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.logging.Logger;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLException;
import reactor.core.publisher.Mono;
import reactor.netty.http.client.HttpClient;
import reactor.netty.resources.ConnectionProvider;
import reactor.netty.resources.LoopResources;

/** Checks requests with /v1/authorize. Use one instance for the whole process. */
public final class Ringlimit {
  public enum WhenGone { OPEN, CLOSED }

  /** See application.yaml. If ca is null, the connections do not use TLS. */
  public record Settings(
      List<String> nodes, WhenGone whenGone, Duration timeout, String token, List<String> clientHeaders, String ca) {
    public Settings {
      if (nodes == null || nodes.isEmpty() || whenGone == null || timeout == null) {
        throw new IllegalArgumentException("ringlimit needs the settings nodes, when-gone and timeout");
      }
      token = token == null ? null : token.strip(); // a secret's file often ends with a newline
      clientHeaders = clientHeaders == null ? List.of() : clientHeaders;
      for (String name : clientHeaders) {
        if (!name.matches("[\\w.-]+")) {
          throw new IllegalArgumentException("client-headers has \"" + name + "\", which is not a header name");
        }
        if (RESERVED_HEADERS.stream().anyMatch(name::equalsIgnoreCase)) {
          throw new IllegalArgumentException("client-headers must not have " + name + ", which clients could forge");
        }
      }
    }
  }

  /** A client's request. The path and the query are not decoded. HTTP/2 needs the host. */
  public record Request(
      String method, String host, String pathAndQuery, String peer, Function<String, List<String>> headers) {}

  private static final int MAX_CHECKS = 512;
  private static final int BUSY_CHECKS = 64;
  private static final int MAX_HEADER_BYTES = 60_000;
  private static final long RETRY_NANOS = Duration.ofSeconds(1).toNanos();
  private static final List<String> RESERVED_HEADERS = List.of("X-Tier", "X-Account", "X-Auth-User", "X-Org-Id",
      "X-Forwarded-Host", "X-Forwarded-Method", "X-Forwarded-Uri", "X-Original-Method", "X-Original-Uri");
  private static final Logger LOG = Logger.getLogger(Ringlimit.class.getName());

  private final Settings settings;
  private final HttpClient client;
  private final AtomicInteger inFlight = new AtomicInteger();
  private final AtomicInteger turn = new AtomicInteger();
  private final Map<String, Long> failedNodes = new ConcurrentHashMap<>(); // when each was last tried

  public Ringlimit(Settings settings) throws SSLException {
    this.settings = settings;
    describe(new Request("GET", "", "/", "", name -> List.of())); // throws if the token cannot be sent
    var pool = ConnectionProvider.builder("ringlimit").maxConnections(MAX_CHECKS).maxIdleTime(Duration.ofSeconds(10));
    var http = HttpClient.create(pool.build())
        .runOn(LoopResources.create("ringlimit"), false) // a flood keeps the server's threads busy
        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 500)
        .disableRetry(true); // a repeated check would count twice
    if (settings.ca() != null) {
      var context = SslContextBuilder.forClient().trustManager(new File(settings.ca())).build();
      http = http.secure(tls -> tls.sslContext(context).serverNames(new SNIHostName("ringlimit.internal")));
    }
    http.warmup().subscribe();
    client = http;
  }

  /** Reports whether to hide a client's header from the application, which may read "_" as "-". */
  boolean isForged(String name) {
    String dashed = name.replace('_', '-');
    return RESERVED_HEADERS.stream().map(reserved -> reserved.replace('_', '-')).anyMatch(dashed::equalsIgnoreCase)
        || (name.contains("_") && settings.clientHeaders().stream().anyMatch(dashed::equalsIgnoreCase));
  }

  public CompletableFuture<Verdict> check(Request request) {
    HttpHeaders headers;
    try {
      headers = describe(request);
    } catch (IllegalArgumentException e) {
      return CompletableFuture.completedFuture(Verdict.of(400));
    }
    int checks = inFlight.incrementAndGet();
    Mono<Verdict> verdict = checks > MAX_CHECKS
        ? Mono.just(Verdict.of(503))
        : ask(nodesInOrder(), headers, checks > BUSY_CHECKS, outage());
    return verdict.doFinally(signal -> inFlight.decrementAndGet()).toFuture();
  }

  private static boolean hasBody(Request request) {
    boolean isChunked = !request.headers().apply("Transfer-Encoding").isEmpty();
    return isChunked || request.headers().apply("Content-Length").stream().anyMatch(length -> !length.matches("0+"));
  }

  /** Copies only known headers, so that clients cannot forge others that ringlimit trusts. */
  private HttpHeaders describe(Request request) {
    var headers = new DefaultHttpHeaders();
    for (String name : settings.clientHeaders()) {
      headers.add(name, request.headers().apply(name));
    }
    if (!hasBody(request)) { // a request with a body is not a CORS preflight
      for (String name : List.of("Origin", "Access-Control-Request-Method")) {
        headers.add(name, request.headers().apply(name));
      }
    }
    var hops = new ArrayList<>(request.headers().apply("X-Forwarded-For"));
    hops.add(request.peer());
    headers.set("X-Forwarded-For", String.join(", ", hops));
    headers.set("X-Forwarded-Host", request.headers().apply("Host").stream().findFirst().orElse(request.host()));
    headers.set("X-Forwarded-Method", request.method());
    headers.set("X-Forwarded-Uri", request.pathAndQuery());
    if (settings.token() != null) {
      headers.set("Ringlimit-Token", settings.token());
    }
    int size = headers.entries().stream().mapToInt(h -> h.getKey().length() + h.getValue().length()).sum();
    if (size > MAX_HEADER_BYTES) {
      throw new IllegalArgumentException("the headers are too large");
    }
    return headers;
  }

  /** Rotates through the nodes. A failed node comes last, except in one check per second. */
  private Deque<String> nodesInOrder() {
    var working = new ArrayDeque<String>();
    var failed = new ArrayList<String>();
    int first = turn.getAndIncrement();
    long now = System.nanoTime();
    for (int i = 0; i < settings.nodes().size(); i++) {
      String node = settings.nodes().get(Math.floorMod(first + i, settings.nodes().size()));
      Long tried = failedNodes.get(node);
      if (tried == null) {
        working.add(node);
      } else if (i == 0 && now - tried > RETRY_NANOS && failedNodes.replace(node, tried, now)) {
        working.add(node);
      } else {
        failed.add(node);
      }
    }
    working.addAll(failed);
    return working;
  }

  /** Asks the first node, and goes on to the next only if nothing was counted. */
  private Mono<Verdict> ask(Deque<String> nodes, HttpHeaders headers, boolean wasBusy, Mono<Verdict> ifUndecided) {
    String node = nodes.poll();
    if (node == null) {
      return ifUndecided;
    }
    var sent = new AtomicBoolean();
    return send(node, headers, sent).flatMap(verdict -> {
      if (verdict.decided()) {
        failedNodes.remove(node);
        return Mono.just(verdict);
      }
      markFailed(node, "status " + verdict.status());
      if (verdict.misconfigured()) { // that does not end by itself, so it never fails open
        return ask(nodes, headers, wasBusy, Mono.just(Verdict.of(503)));
      }
      return verdict.status() == 503 ? ask(nodes, headers, wasBusy, ifUndecided) : ifUndecided;
    }).onErrorResume(error -> {
      markFailed(node, error.toString());
      Mono<Verdict> failure = isOverload(error, wasBusy) ? Mono.just(Verdict.of(503)) : ifUndecided;
      return sent.get() ? failure : ask(nodes, headers, wasBusy, failure);
    });
  }

  private Mono<Verdict> send(String node, HttpHeaders headers, AtomicBoolean sent) {
    String scheme = settings.ca() == null ? "http://" : "https://";
    return client.headers(h -> h.add(headers))
        .doOnRequest((request, connection) -> sent.set(true))
        .get()
        .uri(scheme + node + "/v1/authorize?unidentified_status=400")
        .responseSingle((response, content) -> content.asByteArray()
            .defaultIfEmpty(new byte[0])
            .map(body -> Verdict.of(response.status().code(), response.responseHeaders(), body)))
        .timeout(settings.timeout());
  }

  /** Reports whether a flood may have caused the error. Such a check must not fail open. */
  private boolean isOverload(Throwable error, boolean wasBusy) {
    if (error instanceof TimeoutException || error instanceof ConnectTimeoutException) {
      return wasBusy || inFlight.get() > BUSY_CHECKS;
    }
    String text = error.toString();
    if (text.contains("Too many open files") || text.contains("Cannot assign requested address")) {
      return true;
    }
    return error.getCause() != null && isOverload(error.getCause(), wasBusy);
  }

  private void markFailed(String node, String reason) {
    if (failedNodes.put(node, System.nanoTime()) == null) {
      LOG.warning("ringlimit node " + node + " failed: " + reason);
    }
  }

  private Mono<Verdict> outage() {
    return Mono.just(Verdict.of(settings.whenGone() == WhenGone.OPEN ? 200 : 503));
  }
}
