#!/usr/bin/env python3
"""A failure detector."""
import time

import node

heard_s = {}


@node.on
def heartbeat(message):
    heard_s[message["body"]["name"]] = time.monotonic()
    if node.bug == "one-for-all":
        heard_s.update({name: time.monotonic() for name in heard_s})
    node.reply(message)


@node.on
def status(message):
    limit_s = {"immortal": 1e9, "hasty": 0.05}.get(node.bug, node.settings["dead_after_ms"] / 1000)
    is_alive = {name: time.monotonic() - at <= limit_s for name, at in heard_s.items()}
    if node.bug == "drops-dead":
        is_alive = {name: True for name in is_alive if is_alive[name]}
    node.reply(message, nodes=[{"name": name, "alive": alive} for name, alive in is_alive.items()])


node.run()
