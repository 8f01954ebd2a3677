"""An echo node with a thread pool. Its third request has the fault in argv[1]."""
import asyncio, json, sys, threading
from concurrent.futures import ThreadPoolExecutor


async def lock_twice():
    async with (lock := asyncio.Lock()):
        await lock.acquire()  # task


def handle(message):
    body = message["body"]
    print("handling", body["msg_id"], file=sys.stderr)
    fault = sys.argv[1] if body["msg_id"] == 3 else None
    if fault == "crash": body["missing"]  # crash
    if fault == "deadlock": threading.Event().wait()  # deadlock
    if fault == "task": asyncio.run(lock_twice())
    while fault == "loop": pass  # loop
    echo = "?" if fault == "wrong" else body.get("echo")  # wrong
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": echo}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


pool = ThreadPoolExecutor(1)
for line in sys.stdin:
    (pool.submit if sys.argv[1] == "wrong" else lambda run, it: run(it))(handle, json.loads(line))
