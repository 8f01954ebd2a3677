"""Adapter for etcd. Usage: etcd_adapter.py ADDRESS [serializable]"""
import json, os, sys
import etcd3, grpc

# By default, an idle channel takes one step of a reconnection every 5 s.
os.environ["GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS"] = "100"
db = etcd3.client(sys.argv[1], timeout=1, grpc_options=[("grpc.max_reconnect_backoff_ms", 200)])
lock = db.lock("lock", ttl=2)


def handle(request):
    key = str(request.get("key"))
    match request["type"]:
        case "init":
            db.get("ready")
        case "leader":
            leader = db.status().leader
            return {"node": leader and leader.name}
        case "read":
            value, _ = db.get(key, serializable="serializable" in sys.argv)
            return {"value": int(value)} if value else {"type": "error", "code": 20}
        case "write":
            db.put(key, str(request["value"]))
        case "cas":
            txn = db.transactions
            is_expected = txn.value(key) == str(request["from"])
            done, found = db.transaction([is_expected], [txn.put(key, str(request["to"]))], [txn.get(key)])
            return {} if done else {"type": "error", "code": 22 if found[0] else 20}
        case "acquire":
            return {} if lock.acquire(timeout=0) else {"type": "error", "code": 11, "text": "the lock is taken"}
        case "release":
            lock.release()
    return {}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **handle(request)}
    except (etcd3.Etcd3Exception, grpc.RpcError) as error:
        body = {"type": "error", "code": 13, "text": repr(error)}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
