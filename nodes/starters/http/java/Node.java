// A server for {{workload}}. So far, it handles no request.

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.Executors;

public final class Node {
    /** Handles one request. Each request has its own thread. */
    private static void handle(HttpExchange exchange) throws IOException {
        String method = exchange.getRequestMethod();
        String path = exchange.getRequestURI().getPath();
        String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
        // Add an `if` here for each {{workload}} request. Json.parse reads a body.
        // {{rpcs}}
        String text = "this node does not know " + method + " " + path + " " + body;
        respond(exchange, 501, Map.of("error", text));
    }

    /** Sends a response with a JSON body. */
    private static void respond(HttpExchange exchange, int status, Object json) throws IOException {
        byte[] content = Json.write(json).getBytes(StandardCharsets.UTF_8);
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        exchange.sendResponseHeaders(status, content.length);
        exchange.getResponseBody().write(content);
        exchange.close();
    }

    public static void main(String[] args) throws IOException {
        int port = Integer.parseInt(System.getenv("PORT"));
        HttpServer server = HttpServer.create(new InetSocketAddress(port), 128);
        server.createContext("/", Node::handle);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }
}
