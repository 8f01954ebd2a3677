#!/usr/bin/env node
// A node for {{workload}}. So far, it only handles init.

import { createInterface } from "node:readline";

let nodeId = null; // this node's ID, set by init
let nodeIds = []; // all node IDs, including this one
let nextMsgId = 0;

// Sends a message to a client or to another node.
function send(dest, body) {
  const message = { src: nodeId, dest, body: { ...body, msg_id: nextMsgId++ } };
  // Write one message per line. Avoid process.exit(), which can truncate pending output.
  process.stdout.write(JSON.stringify(message) + "\n");
}

// Responds to a request, setting in_reply_to to the request's msg_id.
function reply(request, body) {
  send(request.src, { ...body, in_reply_to: request.body.msg_id });
}

// Logs to stderr. Do not use console.log, because stdout is reserved for messages.
function log(text) {
  console.error(text);
}

function handle(message) {
  const body = message.body;
  switch (body.type) {
    case "init":
      nodeId = body.node_id;
      nodeIds = body.node_ids;
      log(`Initialized ${nodeId}, cluster: ${nodeIds}`);
      reply(message, { type: "init_ok" });
      break;
    // Add a `case` here for each {{workload}} request:
    // {{rpcs}}
    default:
      if (body.in_reply_to !== undefined) return; // a response to a request from this node
      if (body.msg_id === undefined) return;
      reply(message, { type: "error", code: 10, text: `this node does not know ${body.type}` });
  }
}

createInterface({ input: process.stdin }).on("line", (line) => {
  if (line.trim() !== "") handle(JSON.parse(line));
});
