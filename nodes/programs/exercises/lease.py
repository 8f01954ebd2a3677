#!/usr/bin/env python3
"""Leases with fencing tokens."""
import time

import node

leases = {}         # key -> last token and expiry time


@node.on
def acquire(message):
    key = "" if node.bug == "one-lease" else message["body"]["key"]
    token, end_s = leases.get(key, (0, 0))
    if time.monotonic() < end_s:
        return node.reply(message, granted=False)
    lease_s = node.settings["lease_ms"] / {"impatient": 2000, "seconds": 1}.get(node.bug, 1000)
    token = 1 if node.bug == "same-token" else token + 1
    leases[key] = token, time.monotonic() + lease_s
    node.reply(message, granted=True, token=token)


node.run()
