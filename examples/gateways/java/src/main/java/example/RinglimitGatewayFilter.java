package example;

import java.net.InetSocketAddress;
import java.util.Objects;
import java.util.regex.Pattern;
import org.springframework.core.annotation.Order;
import org.springframework.http.server.reactive.ServerHttpRequestDecorator;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.WebFilter;
import org.springframework.web.server.WebFilterChain;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.netty.Connection;
import reactor.netty.http.server.HttpServerRequest;

/** Limits requests in Spring Cloud Gateway. Unlike a GlobalFilter, a WebFilter can run before authentication. */
@Order(-101) // Spring Security has -100
public final class RinglimitGatewayFilter implements WebFilter {
  private static final Pattern SCHEME_AND_HOST = Pattern.compile("^[^/]+://[^/?]*/?");

  private final Ringlimit ringlimit;

  public RinglimitGatewayFilter(Ringlimit ringlimit) {
    this.ringlimit = ringlimit;
  }

  @Override
  public Mono<Void> filter(ServerWebExchange exchange, WebFilterChain chain) {
    var check = ringlimit.check(asReceived(exchange));
    // The check is not canceled if the client hangs up, because that would close the connection to the node.
    return Mono.fromFuture(check, true).publishOn(eventLoop(exchange)).flatMap(verdict -> {
      if (!verdict.allowed()) {
        return deny(exchange, verdict);
      }
      var response = exchange.getResponse();
      response.beforeCommit(() -> Mono.fromRunnable(() -> response.getHeaders().setAll(verdict.headers())));
      return chain.filter(withoutForgedHeaders(exchange));
    });
  }

  /** Returns the request before Spring applied its forwarded headers, which a client can forge. */
  private static Ringlimit.Request asReceived(ServerWebExchange exchange) {
    HttpServerRequest request = ServerHttpRequestDecorator.getNativeRequest(exchange.getRequest());
    String host = Objects.toString(exchange.getRequest().getURI().getHost(), "");
    String pathAndQuery = SCHEME_AND_HOST.matcher(request.uri()).replaceFirst("/");
    var peer = (InetSocketAddress) request.connectionRemoteAddress();
    return new Ringlimit.Request(
        request.method().name(), host, pathAndQuery, peer.getAddress().getHostAddress(), request.requestHeaders()::getAll);
  }

  /** Returns the connection's thread. A response from another thread can stall the connection's next request. */
  private static Scheduler eventLoop(ServerWebExchange exchange) {
    Object request = ServerHttpRequestDecorator.getNativeRequest(exchange.getRequest());
    if (request instanceof Connection connection) {
      return Schedulers.fromExecutor(connection.channel().eventLoop());
    }
    return Schedulers.immediate();
  }

  private ServerWebExchange withoutForgedHeaders(ServerWebExchange exchange) {
    var forged = exchange.getRequest().getHeaders().headerNames().stream().filter(ringlimit::isForged).toList();
    return exchange.mutate().request(request -> request.headers(headers -> forged.forEach(headers::remove))).build();
  }

  private static Mono<Void> deny(ServerWebExchange exchange, Verdict verdict) {
    var response = exchange.getResponse();
    response.getHeaders().setAll(verdict.headers());
    if (verdict.deniesGrpc(exchange.getRequest().getHeaders().getFirst("Content-Type"))) {
      response.getHeaders().set("Content-Type", "application/grpc");
      response.getHeaders().setAll(Verdict.GRPC_DENIAL);
      return response.setComplete();
    }
    response.setRawStatusCode(verdict.status());
    return response.writeWith(Mono.just(response.bufferFactory().wrap(verdict.body())));
  }
}
