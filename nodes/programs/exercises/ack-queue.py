#!/usr/bin/env python3
"""A queue that redelivers jobs until they are acknowledged."""
import random
import time

import node

visible_s = {}      # job -> time at which it becomes visible
acked = []


@node.on
def enqueue(message):
    visible_s[message["body"]["job"]] = 0
    node.reply(message)


@node.on
def receive(message):
    now_s = time.monotonic()
    job = next((job for job in visible_s if visible_s[job] <= now_s), None)
    if job is None and node.bug == "repeats-acked" and acked:
        job = acked.pop()
    elif job is None and node.bug == "invents-jobs" and random.random() < 0.2:
        job = -random.randrange(1, 10**6)
    elif job is not None:
        wrong_ms = {"at-most-once": 1e12, "not-hidden": 0, "hides-too-long": 1000}
        hidden_ms = wrong_ms.get(node.bug, node.settings["hidden_ms"])
        visible_s[job] = now_s + hidden_ms / 1000
    node.reply(message, job=job)


@node.on
def ack(message):
    job = message["body"]["job"]
    if job not in visible_s or node.bug == "refuses-acks" and random.random() < 0.2:
        return node.reply(message, type="error", code=20, text="no such job")
    acked.append(job)
    if node.bug != "keeps-acked":
        del visible_s[job]
    node.reply(message, job=job)


node.run()
