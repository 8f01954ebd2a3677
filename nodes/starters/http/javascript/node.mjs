#!/usr/bin/env node
// A server for {{workload}}. So far, it handles no request.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";

/** Returns the status and the JSON of the response. */
async function handle(method, path, body) {
  // Add an `if` here for each {{workload}} request:
  // {{rpcs}}
  return [501, { error: `this node does not know ${method} ${path} ${body}` }];
}

createServer(async (request, response) => {
  const body = await text(request).catch(() => null);
  if (body === null) return; // the client has given up

  const [status, json] = await handle(request.method, request.url, body);
  response.writeHead(status, { "Content-Type": "application/json" });
  response.end(JSON.stringify(json));
}).listen(process.env.PORT);
