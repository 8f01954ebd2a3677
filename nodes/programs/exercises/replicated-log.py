#!/usr/bin/env python3
"""A log with n0 as the primary. The other nodes forward requests to it and store replicas."""
import node

log = []


def at_n0(handler):
    """Forwards requests to n0."""
    def handle(message):
        own = node.bug == "own-copy" and handler.__name__ == "poll"
        if node.id == "n0" or own:
            return handler(message)
        body = {key: value for key, value in message["body"].items() if key != "msg_id"}
        node.ask("n0", lambda answer: pass_back(message, answer), **body)
    node.handlers[handler.__name__] = handle


def pass_back(message, answer):
    body = answer["body"]
    node.reply(message, **{key: body[key] for key in body if key not in ("type", "in_reply_to")})


seen = {}


@at_n0
def append(message):
    value = message["body"]["value"]
    if value in seen:
        # A duplicate request: the response is in flight or was lost.
        return node.reply(message, offset=seen[value]) if seen[value] is not None else None
    seen[value] = None
    log.append(value)
    offset, copies = len(log) - 1 + (node.bug == "from-one"), []

    def stored(_=None):
        copies.append(1)
        if len(copies) == (1 if node.bug == "early" else max(1, len(node.all) // 2)):
            seen[value] = len(log) - 1 if node.bug == "late-offset" else offset
            node.reply(message, offset=seen[value])

    for name in node.others:
        node.ask(name, stored, type="store", value=value)
    if node.bug == "early" or not node.others:
        stored()


@at_n0
def poll(message):
    offset = message["body"]["offset"] - (node.bug == "from-one")
    node.reply(message, value=log[offset] if 0 <= offset < len(log) else None)


@node.on
def store(message):
    if message["body"]["value"] not in log:
        log.append(message["body"]["value"])
    node.reply(message)


node.run()
