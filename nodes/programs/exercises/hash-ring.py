#!/usr/bin/env python3
"""A hash ring with fifty points for each node."""
import hashlib

import node

ring = []


def place(text):
    if node.bug == "seeded":
        return hash(text)
    if node.bug == "letter-sum":
        return sum(text.encode())
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:8], "big")


@node.on
def lookup(message):
    at = place(message["body"]["key"])
    points = [(point, name) for point, name in ring if name != message["body"]["without"] or node.bug == "keeps-gone"]
    owner = next((name for point, name in points if point >= at), points[0][1])
    if node.bug == "asks-peers" and node.others:
        node.send(node.others[0], type="hint", owner=owner)
    node.reply(message, node=points[at % len(points)][1] if node.bug == "modulo" else owner)


@node.on
def hint(message):
    pass


def start():
    ring.extend(sorted((place(f"{name}#{number}"), name) for name in node.all for number in range(50)))


node.run(start)
