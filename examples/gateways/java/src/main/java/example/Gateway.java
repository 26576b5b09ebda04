package example;

import javax.net.ssl.SSLException;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cloud.gateway.config.HttpClientCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/** A Spring Cloud Gateway with the settings in application.yaml. */
@SpringBootApplication(proxyBeanMethods = false)
public class Gateway {
  public static void main(String[] args) {
    SpringApplication.run(Gateway.class, args);
  }

  @Bean
  RinglimitGatewayFilter ringlimitFilter(Environment environment) throws SSLException {
    var settings = Binder.get(environment).bind("ringlimit", Ringlimit.Settings.class).get();
    return new RinglimitGatewayFilter(new Ringlimit(settings));
  }

  @Bean
  HttpClientCustomizer skipEarlyHints() {
    return client -> client.doOnRequest((request, connection) -> connection.addHandlerLast(new EarlyHints()));
  }
}
