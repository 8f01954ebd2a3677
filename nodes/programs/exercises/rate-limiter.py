#!/usr/bin/env python3
"""A token bucket for each address."""
import time

import node

buckets = {}


@node.on
def ask(message):
    address = "" if node.bug == "shared" else message["body"]["address"]
    rate = node.settings["rate"] * {"generous": 1.2, "slow": 0.8}.get(node.bug, 1)
    burst = node.settings["burst"] / (2 if node.bug == "strict" else 1)
    tokens, at = buckets.get(address, (burst, time.monotonic()))
    tokens = min(1e9 if node.bug == "no-cap" else burst, tokens + rate * (time.monotonic() - at))
    allowed = tokens >= 1
    cost = 1 if allowed or node.bug == "charges-refusals" else 0
    buckets[address] = (max(0, tokens - cost), time.monotonic())
    node.reply(message, allowed=allowed)


node.run()
