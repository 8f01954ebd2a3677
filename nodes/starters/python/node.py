#!/usr/bin/env python3
"""A node for {{workload}}. So far, it only handles init."""

import json
import sys


class Node:
    def __init__(self):
        self.node_id = None  # this node's ID, set by init
        self.node_ids = []  # all node IDs, including this one
        self.next_msg_id = 0

    def send(self, dest, body):
        """Sends a message to a client or to another node."""
        body = {**body, "msg_id": self.next_msg_id}
        self.next_msg_id += 1
        message = {"src": self.node_id, "dest": dest, "body": body}
        # Without flush, the message stays in a buffer and is never sent.
        print(json.dumps(message), flush=True)

    def reply(self, request, body):
        """Responds to a request, setting in_reply_to to the request's msg_id."""
        msg_id = request["body"].get("msg_id")
        self.send(request["src"], {**body, "in_reply_to": msg_id})

    def handle(self, message):
        body = message["body"]
        if body["type"] == "init":
            self.node_id = body["node_id"]
            self.node_ids = body["node_ids"]
            log(f"Initialized {self.node_id}, cluster: {self.node_ids}")
            self.reply(message, {"type": "init_ok"})
        # Add an `elif` here for each {{workload}} request:
        # {{rpcs}}
        elif "in_reply_to" in body:
            pass  # a response to a request from this node
        elif "msg_id" in body:
            text = f"this node does not know {body['type']}"
            self.reply(message, {"type": "error", "code": 10, "text": text})


def log(text):
    """Logs to stderr, because stdout is reserved for messages."""
    print(text, file=sys.stderr, flush=True)


def main():
    node = Node()
    for line in sys.stdin:
        if line.strip():
            node.handle(json.loads(line))


if __name__ == "__main__":
    main()
