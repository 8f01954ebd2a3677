#!/usr/bin/env python3
"""Lamport's mutual exclusion."""
import node

clock = 0
requests = {}       # node -> timestamp of its pending request
replied = set()


def tick(received=0):
    global clock
    clock = max(clock, 0 if node.bug == "slow-clock" else received) + 1
    return clock


def tell(kind):
    ts = tick()
    for name in node.others:
        node.send(name, type=kind, ts=ts)
    return ts


@node.on
def acquire(message):
    replied.clear()
    requests[node.id] = tell("request")
    node.reply(message)


@node.on
def status(message):
    is_first = min(requests, key=lambda name: (requests[name], name)) == node.id
    is_safe = replied >= set(node.others) or node.bug in ("hasty", "no-replies")
    node.reply(message, holding=is_safe and (is_first or node.bug == "no-order"))


@node.on
def release(message):
    if "msg_id" in message["body"]:
        requests.pop(node.id, None)
        tell("done" if node.bug == "no-release" else "release")
        node.reply(message)
    else:
        tick(message["body"]["ts"])
        requests.pop(message["src"], None)


node.handlers["done"] = release


@node.on
def request(message):
    tick(message["body"]["ts"])
    requests[message["src"]] = message["body"]["ts"]
    if node.bug != "no-replies" or message["src"] != "n0":
        node.send(message["src"], type="reply", ts=tick())


@node.on
def reply(message):
    tick(message["body"]["ts"])
    replied.add(message["src"])


node.run()
