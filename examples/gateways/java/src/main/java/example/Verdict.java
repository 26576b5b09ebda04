package example;

import io.netty.handler.codec.http.HttpHeaders;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The response to a denied request, or the headers to add to the response to an allowed one. */
public record Verdict(int status, Map<String, String> headers, byte[] body) {
  /** gRPC clients would retry a 429 immediately, so they get RESOURCE_EXHAUSTED. */
  static final Map<String, String> GRPC_DENIAL = Map.of("grpc-status", "8", "grpc-message", "rate limit exceeded");

  private static final List<String> PASSED_ON = List.of(
      "RateLimit", "RateLimit-Policy", "RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset",
      "X-RateLimit-Limit", "X-RateLimit-Remaining", "X-RateLimit-Reset",
      "Retry-After", "X-Should-Retry", "Cache-Control", "Content-Type");

  static Verdict of(int status) {
    return new Verdict(status, Map.of(), new byte[0]);
  }

  static Verdict of(int status, HttpHeaders received, byte[] body) {
    var headers = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    for (String name : PASSED_ON) {
      if (received.contains(name) && (status != 200 || name.contains("RateLimit"))) {
        headers.put(name, received.get(name));
      }
    }
    return new Verdict(status, headers, body);
  }

  boolean allowed() {
    return status == 200;
  }

  /** Reports whether the node judged the request, as opposed to failing or rejecting the token or URL. */
  boolean decided() {
    return allowed() || status == 400 || status == 429 || status == 431 || headers.containsKey("RateLimit-Policy");
  }

  /** Reports whether the token, the port or the path is wrong. */
  boolean misconfigured() {
    return status >= 401 && status <= 405;
  }

  boolean deniesGrpc(String contentType) {
    return status == 429 && contentType != null && contentType.startsWith("application/grpc");
  }
}
