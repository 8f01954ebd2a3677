#!/usr/bin/env python3
"""Leader election, as in Raft."""
import math
import random
import time

import node

term, voted_for, state, heard_s = 0, None, "follower", 0.0
SCALE = 4 if node.bug == "slow-heartbeats" else 1


def see(other):
    """Adopts a term that is greater than the current one."""
    global term, voted_for, state
    if other > term or node.bug == "forgets-term" and other != term:
        term, voted_for = other, None
        if not (node.bug == "stays-leader" and state == "leader"):
            state = "follower"


def tick():
    if state == "leader":
        for name in node.others:
            node.send(name, type="append_entries", term=term)
    elif time.monotonic() - heard_s > SCALE * random.uniform(0.15, 0.4):
        stand()


def stand():
    global term, voted_for, state, heard_s
    term, voted_for, state, heard_s = term + 1, node.id, "candidate", time.monotonic()
    votes, own = {node.id}, term

    def count(answer):
        global state
        see(answer["body"]["term"])
        if answer["body"]["granted"] and (term, state) == (own, "candidate"):
            votes.add(answer["src"])
            if 2 * len(votes) > len(node.all):
                state = "leader"
                tick()

    for name in node.others:
        # A retried request would carry an old term.
        node.ask(name, count, once=True, type="request_vote", term=term, candidate=node.id)
    if node.bug == "leads-at-once" or not node.others:
        state = "leader"


@node.on
def request_vote(message):
    global voted_for, heard_s
    asked = message["body"]
    see(asked["term"])
    is_free = voted_for in (None, asked["candidate"]) or node.bug == "votes-twice"
    granted = asked["term"] == term and is_free
    if granted:
        voted_for, heard_s = asked["candidate"], max(heard_s, time.monotonic())
    node.reply(message, term=term, granted=granted)


@node.on
def append_entries(message):
    global heard_s, state
    see(message["body"]["term"])
    if message["body"]["term"] == term:
        state = "follower"
        heard_s = {"loyal": math.inf, "restless": heard_s}.get(node.bug, time.monotonic())


@node.on
def get_state(message):
    lie = {("boasts", "candidate"): "leader", ("modest", "leader"): "follower"}
    node.reply(message, state=lie.get((node.bug, state), state), term=term)


def start():
    random.seed(node.id)
    node.every(SCALE * 0.05, tick)


node.run(start)
