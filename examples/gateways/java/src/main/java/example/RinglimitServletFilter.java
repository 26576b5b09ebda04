package example;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpFilter;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.util.Collections;
import java.util.Enumeration;

/** Limits requests in a servlet container. Register it before authentication, for REQUEST dispatches only. */
public final class RinglimitServletFilter extends HttpFilter {
  private final Ringlimit ringlimit;

  public RinglimitServletFilter(Ringlimit ringlimit) {
    this.ringlimit = ringlimit;
  }

  @Override
  protected void doFilter(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
      throws IOException, ServletException {
    Verdict verdict = ringlimit.check(asReceived(request)).join();
    verdict.headers().forEach(response::setHeader);
    if (verdict.allowed()) {
      var wrappedResponse = keepingHeaders(response, verdict);
      chain.doFilter(withoutForgedHeaders(request, wrappedResponse), wrappedResponse);
    } else if (verdict.deniesGrpc(request.getContentType()) && request.getProtocol().startsWith("HTTP/2")) {
      response.setContentType("application/grpc");
      response.setTrailerFields(() -> Verdict.GRPC_DENIAL);
    } else {
      response.setStatus(verdict.status());
      response.getOutputStream().write(verdict.body());
    }
  }

  /** Returns the request before an earlier filter applied its forwarded headers, which a client can forge. */
  private static Ringlimit.Request asReceived(HttpServletRequest request) {
    if (request instanceof HttpServletRequestWrapper wrapper) {
      return asReceived((HttpServletRequest) wrapper.getRequest());
    }
    String query = request.getQueryString() == null ? "" : "?" + request.getQueryString();
    return new Ringlimit.Request(request.getMethod(), request.getServerName(), request.getRequestURI() + query,
        request.getRemoteAddr(), name -> Collections.list(request.getHeaders(name)));
  }

  private HttpServletRequest withoutForgedHeaders(HttpServletRequest request, HttpServletResponse response) {
    return new HttpServletRequestWrapper(request) {
      @Override
      public String getHeader(String name) {
        return ringlimit.isForged(name) ? null : super.getHeader(name);
      }

      @Override
      public int getIntHeader(String name) {
        return ringlimit.isForged(name) ? -1 : super.getIntHeader(name);
      }

      @Override
      public Enumeration<String> getHeaders(String name) {
        return ringlimit.isForged(name) ? Collections.emptyEnumeration() : super.getHeaders(name);
      }

      @Override
      public Enumeration<String> getHeaderNames() {
        var names = Collections.list(super.getHeaderNames());
        names.removeIf(ringlimit::isForged);
        return Collections.enumeration(names);
      }

      @Override
      public AsyncContext startAsync() {
        return startAsync(this, response); // the default would continue with the original request
      }
    };
  }

  /** Keeps the application from replacing or repeating the rate limit headers. */
  private static HttpServletResponse keepingHeaders(HttpServletResponse response, Verdict verdict) {
    return new HttpServletResponseWrapper(response) {
      @Override
      public void setHeader(String name, String value) {
        super.setHeader(name, verdict.headers().getOrDefault(name, value));
      }

      @Override
      public void addHeader(String name, String value) {
        if (!verdict.headers().containsKey(name)) {
          super.addHeader(name, value);
        }
      }
    };
  }
}
