package example;

import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpUpgradeHandler;
import jakarta.servlet.http.WebConnection;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Collections;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.startup.Tomcat;
import org.apache.coyote.http2.Http2Protocol;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.io.FileSystemResource;
import org.springframework.web.filter.ForwardedHeaderFilter;

/** Runs the servlet filter in Tomcat, in front of a servlet that relays requests to the Go tests' application. */
public final class ServletFixture extends HttpServlet {
  private static final String HOP_HEADERS = "(?i)connection|content-length|expect|host|upgrade|transfer-encoding";

  private final HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final String application;
  private final String login;

  private ServletFixture(Binder settings) {
    application = settings.bind("spring.cloud.gateway.server.webflux.routes[0].uri", String.class).get();
    login = settings.bind("test.login", String.class).orElse(null);
  }

  public static void main(String[] args) throws Exception {
    String directory = args[0];
    var file = new YamlPropertySourceLoader().load("main", new FileSystemResource(directory + "/main.yaml"));
    var settings = new Binder(ConfigurationPropertySources.from(file));

    var connector = new Connector();
    connector.setPort(settings.bind("server.port", Integer.class).get());
    connector.setProperty("address", settings.bind("server.address", String.class).get());
    connector.setProperty("maxThreads", "1000"); // one test keeps 800 requests in the application
    connector.setProperty("acceptCount", "1000");
    connector.addUpgradeProtocol(new Http2Protocol());

    var tomcat = new Tomcat();
    tomcat.setBaseDir(directory);
    tomcat.setConnector(connector);
    var context = tomcat.addContext("", null);
    var servlet = Tomcat.addServlet(context, "relay", new ServletFixture(settings));
    servlet.addMapping("/");
    servlet.setAsyncSupported(true);
    if (settings.bind("server.forward-headers-strategy", String.class).orElse("").equals("framework")) {
      context.addServletContainerInitializer((classes, servlets) ->
          servlets.addFilter("forwarded", new ForwardedHeaderFilter()).addMappingForUrlPatterns(null, false, "/*"), null);
    }
    if (!settings.bind("test.unlimited", Boolean.class).orElse(false)) {
      var filter = new RinglimitServletFilter(new Ringlimit(settings.bind("ringlimit", Ringlimit.Settings.class).get()));
      context.addServletContainerInitializer((classes, servlets) -> {
        var registration = servlets.addFilter("ringlimit", filter);
        registration.addMappingForUrlPatterns(null, false, "/*");
        registration.setAsyncSupported(true);
      }, null);
    }
    tomcat.start();
    tomcat.getServer().await();
  }

  @Override
  protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
    if (login != null && !login.equals(request.getHeader("Authorization"))) {
      response.setStatus(401);
    } else if ("websocket".equals(request.getHeader("Upgrade"))) {
      response.setHeader("Upgrade", "websocket");
      request.upgrade(Greeting.class);
    } else if (request.getRequestURI().equals("/async-account")) {
      var async = request.startAsync();
      var continued = (HttpServletRequest) async.getRequest();
      response.getWriter().print(continued.getIntHeader("X-Account"));
      async.complete();
    } else {
      relay(request, response);
    }
  }

  private void relay(HttpServletRequest request, HttpServletResponse response) throws IOException {
    String query = request.getQueryString() == null ? "" : "?" + request.getQueryString();
    var relayed = HttpRequest.newBuilder(URI.create(application + request.getRequestURI() + query))
        .method(request.getMethod(), HttpRequest.BodyPublishers.ofByteArray(request.getInputStream().readAllBytes()));
    for (String name : Collections.list(request.getHeaderNames())) {
      if (!name.matches(HOP_HEADERS)) {
        Collections.list(request.getHeaders(name)).forEach(value -> relayed.header(name, value));
      }
    }
    try {
      var answer = client.send(relayed.build(), HttpResponse.BodyHandlers.ofByteArray());
      response.setStatus(answer.statusCode());
      answer.headers().map().forEach((name, values) -> {
        if (!name.matches(HOP_HEADERS)) {
          values.forEach(value -> response.addHeader(name, value));
        }
      });
      response.getOutputStream().write(answer.body());
    } catch (IOException | InterruptedException e) {
      response.sendError(502);
    }
  }

  /** Sends one line on an upgraded connection. */
  public static final class Greeting implements HttpUpgradeHandler {
    @Override
    public void init(WebConnection connection) {
      try {
        connection.getOutputStream().println("hello");
        connection.getOutputStream().flush();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void destroy() {}
  }
}
