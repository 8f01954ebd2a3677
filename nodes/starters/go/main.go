// A node for {{workload}}. So far, it only handles init.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"os"
)

// Body is the payload of a message. Numbers are decoded as json.Number.
type Body map[string]any

// Message is one line on stdin or stdout.
type Message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

// Node is the state of this node.
type Node struct {
	id        string // this node's ID, set by init
	ids       []any  // all node IDs, including this one
	nextMsgID int
}

// send sends a message to a client or to another node.
func (n *Node) send(dest string, body Body) {
	body["msg_id"] = n.nextMsgID
	n.nextMsgID++
	line, err := json.Marshal(Message{Src: n.id, Dest: dest, Body: body})
	if err != nil {
		log.Fatal(err)
	}
	// os.Stdout is unbuffered. If you use a bufio.Writer, call Flush after each line.
	fmt.Fprintf(os.Stdout, "%s\n", line)
}

// reply responds to a request, setting in_reply_to to the request's msg_id.
func (n *Node) reply(request Message, body Body) {
	body["in_reply_to"] = request.Body["msg_id"]
	n.send(request.Src, body)
}

func (n *Node) handle(message Message) {
	body := message.Body
	switch body["type"] {
	case "init":
		n.id, _ = body["node_id"].(string)
		n.ids, _ = body["node_ids"].([]any)
		log.Printf("Initialized %s, cluster: %v", n.id, n.ids)
		n.reply(message, Body{"type": "init_ok"})
	// Add a case here for each {{workload}} request:
	// {{rpcs}}
	default:
		if _, isReply := body["in_reply_to"]; isReply {
			return // a response to a request from this node
		}
		if _, hasID := body["msg_id"]; hasID {
			text := fmt.Sprintf("this node does not know %v", body["type"])
			n.reply(message, Body{"type": "error", "code": 10, "text": text})
		}
	}
}

func main() {
	log.SetOutput(os.Stderr) // stdout is reserved for messages
	node := &Node{}
	reader := bufio.NewReader(os.Stdin)
	decoder := json.NewDecoder(reader)
	decoder.UseNumber()
	for decoder.More() {
		var message Message
		if err := decoder.Decode(&message); err != nil {
			log.Fatal(err)
		}
		node.handle(message)
	}
}
