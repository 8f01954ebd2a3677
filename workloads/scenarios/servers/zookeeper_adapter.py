"""Adapter for ZooKeeper. Usage: zookeeper_adapter.py ADDRESS [sync]"""
import json, sys
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

db = KazooClient(sys.argv[1], timeout=4, connection_retry={"max_tries": -1, "max_delay": 0.3})


def handle(request):
    path = f"/{request.get('key')}"
    if request["type"] == "cas":
        return {"type": "error", "code": 10}
    if request["type"] == "init":
        db.start(timeout=2)
        for key in range(10 if request.get("first") else 0):
            db.ensure_path(f"/{key}")
    if not db.connected:  # The driver would queue the request.
        return {"type": "error", "code": 11, "text": "not connected"}
    match request["type"]:
        case "leader":
            return {"node": sys.argv[1] if "Mode: leader" in db.command(b"srvr") else None}
        case "read":
            if "sync" in sys.argv:
                db.sync(path)
            value, _ = db.get(path)
            return {"value": int(value)} if value else {"type": "error", "code": 20}
        case "write":
            db.set(path, str(request["value"]).encode())
    return {}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **handle(request)}
    except (KazooException, KazooTimeoutError, OSError) as error:
        body = {"type": "error", "code": 13, "text": repr(error)}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
