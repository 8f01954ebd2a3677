"""An adapter for any HTTP workload: sends each `request` message to port 80 of its node."""
import json
import sys
from http.client import HTTPConnection


def send(request):
    connection = HTTPConnection(sys.argv[1], timeout=2)
    connection.request(request["method"], request["path"], request.get("body"))
    response = connection.getresponse()
    text = response.read().decode()
    body = json.loads(text) if text.startswith("{") else text
    return {"type": "response", "status": response.status, "body": body}


for message in map(json.loads, sys.stdin):
    request = message["body"]
    if request["type"] == "request":
        body = send(request)
    elif request["type"] == "init":
        body = {"type": "init_ok"}
    else:
        body = {"type": "error", "code": 10}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
