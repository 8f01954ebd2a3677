// Forwards each request to the server "java".
const http = require("http");

http
  .createServer((request, response) => {
    response.write(`node ${Math.random()} ${request.socket.remoteAddress} `);
    http.get("http://java:8080/", (upstream) => upstream.pipe(response));
  })
  .listen(8080);
