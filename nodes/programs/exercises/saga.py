#!/usr/bin/env python3
"""A saga; each step is done by another node."""
import node


@node.on
def begin(message):
    saga, steps, amount = (message["body"][key] for key in ("saga", "steps", "amount"))

    def do(step):
        if step == len(steps):
            return node.reply(message, result="completed")
        ask(step, lambda answer: done(step, answer), type="do", amount=amount)

    def done(step, answer):
        is_done = answer["body"]["type"] == "do_ok" or node.bug == "careless" and step < 2
        if is_done:
            do(step + 1)
        else:
            undo(len(steps) - 1 if node.bug == "undoes-all" else step - 1)

    def undo(step):
        if step < (1 if node.bug == "keeps-first" else 0):
            return node.reply(message, result="aborted")
        ask(step, lambda _: undo(step - 1), type="undo")

    def ask(step, then, **body):
        helper = node.others[step % len(node.others)]
        node.ask(helper, then, saga=saga, step=steps[step], **body)

    do(0)


@node.on
def do(message):
    body = message["body"]
    fails = body["step"] == "charge" and body["amount"] > 1000
    node.reply(message, type="do_failed" if fails else "do_ok", saga=body["saga"], step=body["step"])


@node.on
def undo(message):
    node.reply(message)


node.run()
