import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;

/** The last server of the chain. */
public class Main {
    public static void main(String[] args) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
        server.createContext("/", exchange -> {
            String caller = exchange.getRemoteAddress().getAddress().getHostAddress();
            byte[] body = ("java " + Math.random() + " " + caller).getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }
}
