#!/usr/bin/env python3
"""An observed-remove set. Each add has a unique tag, and a removal tombstones the tags it has seen."""
import itertools

import node

added = {}          # tag -> element
tombstones = set()
numbers = itertools.count()


@node.on
def add(message):
    element = message["body"]["element"]
    tag = str(element) if node.bug == "two-phase" else f"{node.id}-{next(numbers)}"
    added[tag] = element
    if node.bug == "waits-for-peer":
        return node.ask(node.others[0], lambda _: node.reply(message), type="ping")
    node.reply(message)


@node.on
def ping(message):
    node.reply(message)


@node.on
def remove(message):
    for tag in [tag for tag in added if added[tag] == message["body"]["element"]]:
        del added[tag]
        if node.bug != "no-tombstones":
            tombstones.add(tag)
    node.reply(message)


@node.on
def read(message):
    node.reply(message, value=sorted({added[tag] for tag in added if tag not in tombstones}))


@node.on
def state(message):
    added.update(message["body"]["added"])
    if node.bug != "local-removal":
        tombstones.update(message["body"]["tombstones"])


def gossip():
    for name in node.others:
        node.send(name, type="state", added=added, tombstones=sorted(tombstones))


node.run(lambda: node.every(0.1, gossip))
