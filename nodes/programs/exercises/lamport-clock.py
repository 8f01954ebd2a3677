#!/usr/bin/env python3
"""A Lamport clock."""
import node

clock = 10**9 if node.bug == "head-start" else 0


@node.on
def tick(message):
    global clock
    clock += 1
    node.reply(message, time=clock)


@node.on
def receive(message):
    global clock
    sent = message["body"]["sent"]
    if node.bug == "alone":
        clock += 1
    elif node.bug == "equal":
        clock = max(clock, sent)
    elif node.bug == "resets":
        clock = sent + 1
    else:
        clock = max(clock, sent) + 1
    node.reply(message, time=clock)


node.run()
