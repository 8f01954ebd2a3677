#!/usr/bin/env python3
"""Prints a linearizable history of one object in JSON Lines, for docs/benchmarks.md.

Usage: objects.py MODEL OPERATIONS CLIENTS

MODEL is cas-register, counter, fifo-queue or stack. The register and the counter repeat their values, so their
histories need the exact search. Those of the queue and the stack take a fast path.
"""
import collections
import itertools
import json
import random
import sys

rng = random.Random(1)


class CasRegister:
    def __init__(self):
        self.value = None

    def draw(self):
        old = rng.randrange(5)
        new = rng.randrange(5)
        return rng.choice([("read", None), ("write", new), ("cas", [old, new])])

    def apply(self, function, argument):
        if function == "read":
            return "ok", self.value
        if function == "write":
            self.value = argument
            return "ok", argument
        old, new = argument
        if old != self.value:
            return "fail", argument
        self.value = new
        return "ok", argument


class Counter:
    def __init__(self):
        self.total = 0

    def draw(self):
        return rng.choice([("read", None), ("add", rng.randint(1, 5))])

    def apply(self, function, argument):
        if function == "read":
            return "ok", self.total
        self.total += argument
        return "ok", argument


class Container:
    def __init__(self, insert, remove):
        self.insert = insert
        self.remove = remove
        self.items = collections.deque()
        self.unique_values = itertools.count()

    def draw(self):
        return rng.choice([(self.remove, None), (self.insert, next(self.unique_values))])

    def apply(self, function, argument):
        if function == self.insert:
            self.items.append(argument)
            return "ok", argument
        if not self.items:
            return "ok", None
        if function == "pop":
            return "ok", self.items.pop()
        return "ok", self.items.popleft()


MODELS = {
    "cas-register": CasRegister(),
    "counter": Counter(),
    "fifo-queue": Container("enqueue", "dequeue"),
    "stack": Container("push", "pop"),
}


def main(model, remaining, clients):
    """Each operation takes three turns of its client: it is invoked, takes effect, and completes."""
    pending = {}
    while remaining or pending:
        client = rng.randrange(clients)
        op = pending.get(client)
        if op and op["type"] == "invoke":
            op["type"], op["value"] = model.apply(op["f"], op["value"])
        elif op:
            print(json.dumps(pending.pop(client)))
        elif remaining:
            remaining -= 1
            function, argument = model.draw()
            pending[client] = {"process": client, "type": "invoke", "f": function, "value": argument}
            print(json.dumps(pending[client]))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(MODELS[sys.argv[1]], int(sys.argv[2]), int(sys.argv[3]))
