"""A client adapter: turns each request into a call of the server's driver.

`splitbrain explain lin-kv` shows the requests and their responses.
"""
import json, sys
import xmlrpc.client  # Replace this with your server's driver. Turn its retries off.

db = xmlrpc.client.ServerProxy(f"http://{sys.argv[1]}:7000", allow_none=True)


def handle(request):
    """Returns the fields of the response. An error with a definite code means "no effect"."""
    key = str(request.get("key"))
    match request["type"]:
        case "init":  # Repeated until it succeeds, so make a call that needs a working server.
            db.get(key)
        case "read":
            value = db.get(key)
            return {"type": "error", "code": 20} if value is None else {"value": value}
        case "write":
            db.put(key, request["value"])
        case _:  # Optional requests, such as `cas` and `leader`.
            return {"type": "error", "code": 10}
    return {}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **handle(request)}
    except OSError as error:  # Catch only the driver's errors. Code 13 means "outcome unknown".
        body = {"type": "error", "code": 13, "text": repr(error)}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
