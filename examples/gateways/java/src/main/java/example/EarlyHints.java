package example;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;

/**
 * Makes Spring Cloud Gateway skip an application's 103 Early Hints, as it skips 100 Continue. It would otherwise
 * take the 103 for the final response, and could send the real response to the next client.
 */
final class EarlyHints extends ChannelInboundHandlerAdapter {
  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (message instanceof HttpResponse response && response.status().code() > 101 && response.status().code() < 200) {
      response.setStatus(HttpResponseStatus.CONTINUE);
    }
    context.fireChannelRead(message);
  }
}
