#!/usr/bin/env python3
"""A token bucket for each address."""
import time

import node

buckets = {}


@node.on
def ask(message):
    address = "" if node.bug == "shared" else message["body"]["address"]
    rate = node.settings["rate"] * (3 if node.bug == "generous" else 1)
    burst = node.settings["burst"] / (4 if node.bug == "strict" else 1)
    tokens, at = buckets.get(address, (burst, time.monotonic()))
    tokens = min(burst, tokens + rate * (time.monotonic() - at))
    allowed = tokens >= 1
    buckets[address] = (tokens - allowed, time.monotonic())
    node.reply(message, allowed=allowed)


node.run()
