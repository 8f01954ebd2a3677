#!/usr/bin/env python3
"""Two-phase commit. The node that receives the client's request is the coordinator."""
import node

outcomes = {}


@node.on
def begin(message):
    txn, votes = message["body"]["txn"], {node.id: can_commit(message["body"]["txn"])}

    def voted(answer):
        votes[answer["src"]] = answer["body"]["vote"] == "yes"
        is_last = len(votes) == len(node.all)
        if txn not in outcomes and (is_last or node.bug == "hurry" and votes[answer["src"]]):
            decide()

    def decide():
        is_agreed = False not in votes.values() or node.bug == "deaf"
        outcomes[txn] = "commit" if is_agreed else "abort"
        for place, name in enumerate(node.others):
            is_told = "commit" if node.bug == "split" and place == 0 else outcomes[txn]
            if node.bug != "silent-abort" or is_told == "commit":
                node.ask(name, lambda _: None, type=is_told, txn=txn)
        node.reply(message, outcome="commit" if node.bug == "optimist" else outcomes[txn])

    for name in node.others:
        node.ask(name, voted, type="prepare", txn=txn)
    if not node.others:
        decide()


def can_commit(txn):
    """Every node refuses some transactions."""
    return (txn + int(node.id[1:])) % 7 != 0 and (node.bug != "pessimist" or len(outcomes) < 3)


@node.on
def prepare(message):
    txn = message["body"]["txn"]
    node.reply(message, type="vote", txn=txn, vote="yes" if can_commit(txn) else "no")


@node.on
def commit(message):
    node.reply(message, txn=message["body"]["txn"])


@node.on
def abort(message):
    node.reply(message, txn=message["body"]["txn"])


node.run()
