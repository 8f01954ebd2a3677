import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A node for {{workload}}. So far, it only handles init. */
public class Node {
    private String nodeId; // this node's ID, set by init
    private List<?> nodeIds; // all node IDs, including this one
    private long nextMsgId = 0;

    /** Sends a message to a client or to another node. */
    synchronized void send(Object dest, Map<String, ?> fields) {
        Map<String, Object> body = new LinkedHashMap<>(fields);
        body.put("msg_id", nextMsgId++);
        System.out.println(Json.write(Map.of("src", nodeId, "dest", dest, "body", body)));
        // Without flush, the message may stay in a buffer and never be sent.
        System.out.flush();
    }

    /** Responds to a request, setting in_reply_to to the request's msg_id. */
    void reply(Map<?, ?> request, Map<String, ?> fields) {
        Map<String, Object> body = new LinkedHashMap<>(fields);
        body.put("in_reply_to", ((Map<?, ?>) request.get("body")).get("msg_id"));
        send(request.get("src"), body);
    }

    void handle(Map<?, ?> message) {
        Map<?, ?> body = (Map<?, ?>) message.get("body");
        String type = (String) body.get("type");
        switch (type) {
            case "init":
                nodeId = (String) body.get("node_id");
                nodeIds = (List<?>) body.get("node_ids");
                // Log to stderr, because stdout is reserved for messages.
                System.err.println("Initialized " + nodeId + ", cluster: " + nodeIds);
                reply(message, Map.of("type", "init_ok"));
                break;
            // Add a case here for each {{workload}} request:
            // {{rpcs}}
            default:
                boolean isResponse = body.containsKey("in_reply_to");
                if (!isResponse && body.containsKey("msg_id")) {
                    String text = "this node does not know " + type;
                    reply(message, Map.of("type", "error", "code", 10, "text", text));
                }
        }
    }

    public static void main(String[] args) throws IOException {
        Node node = new Node();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            if (!line.isBlank()) {
                node.handle((Map<?, ?>) Json.parse(line));
            }
        }
    }
}
