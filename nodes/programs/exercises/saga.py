#!/usr/bin/env python3
"""A saga in which other nodes perform the steps."""
import node


@node.on
def begin(message):
    saga, steps, amount = (message["body"][key] for key in ("saga", "steps", "amount"))

    if node.bug == "own-order":
        steps = ["reserve", "charge", "ship"]

    def do(step):
        if step == len(steps) - (node.bug == "skips-last" and amount <= 1000):
            return node.reply(message, result="completed")
        ask(step, lambda answer: done(step, answer), type="do", amount=amount)

    def done(step, answer):
        is_done = answer["body"]["type"] == "do_ok" or node.bug == "careless"
        if is_done:
            do(step + 1)
        else:
            first, end = node.bug == "keeps-first", len(steps) if node.bug == "undoes-all" else step
            undo(sorted(range(first, end), reverse=node.bug != "undoes-forwards"))

    def undo(rest):
        if not rest:
            return node.reply(message, result="aborted")
        ask(rest[0], lambda _: undo(rest[1:]), type="undo")

    def ask(step, then, **body):
        helper = node.others[step % len(node.others)]
        node.ask(helper, then, saga=saga, step=steps[step], **body)

    do(0)


@node.on
def do(message):
    body = message["body"]
    fails = body["step"] == "charge" and body["amount"] > (999 if node.bug == "low-limit" else 1000)
    node.reply(message, type="do_failed" if fails else "do_ok", saga=body["saga"], step=body["step"])


@node.on
def undo(message):
    node.reply(message)


node.run()
