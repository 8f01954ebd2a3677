"""Adapter for a Redis set. Usage: redis_adapter.py ADDRESS [sentinel]"""
import json, sys
import redis

sentinel = redis.Sentinel([(sys.argv[1], 26379)], socket_timeout=1) if "sentinel" in sys.argv else None
db = sentinel.master_for("main") if sentinel else redis.Redis(sys.argv[1], socket_timeout=1)


def handle(request):
    match request["type"]:
        case "init":
            db.scard("set")
            # A failover needs a Sentinel that knows its peers, and a replica that is in sync.
            if sentinel and not (sentinel.sentinels[0].sentinel_master("main")["num-other-sentinels"] == 2
                                 and db.info()["connected_slaves"] > 0):
                return {"type": "error", "code": 11, "text": "the Sentinels have not met yet"}
        case "leader" if sentinel:
            return {"node": sentinel.discover_master("main")[0]}
        case "add":
            db.sadd("set", request["element"])
        case "read":
            return {"value": sorted(map(int, db.smembers("set")))}
        case _:
            return {"type": "error", "code": 10}
    return {}


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **handle(request)}
    except redis.RedisError as error:
        body = {"type": "error", "code": 13, "text": repr(error)}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
