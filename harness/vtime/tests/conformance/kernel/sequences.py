"""Generates short sequences of file operations, as CrashMonkey does (Mohan et al., OSDI 2018).

`../programs/sequence.c` executes them, except for these steps:

- `full`: from now on, another process takes all free space.
- `fail`: from now on, the device fails every write of file contents.
- `heal`: ends both faults.
- `commit`: the journal is committed, as it is every five seconds.
"""

# The files that exist at the start, with their lengths. They consist of the letter x.
INITIAL_FILES = {"a": 6000, "b": 4096}
NAMES = ["a", "b", "c"]
OFFSETS = [0, 0, 1000, 4096, 8192]
COUNTS = [100, 4096, 5000]

WRITES = ["write", "write", "append", "append", "append", "dsync"]
SYNCS = ["fsync", "fdatasync"]
LAYOUT_CHANGES = ["truncate", "truncate", "allocate", "reserve", "punch", "rewrite"]
NAME_CHANGES = ["rename", "rename", "rename", "exchange", "link", "unlink", "mkdir"]
BACKGROUND = ["writeback", "commit"]
ANYTHING = 2 * WRITES + 2 * SYNCS + ["fsync ."] + LAYOUT_CHANGES + NAME_CHANGES + BACKGROUND


class Generator:
    def __init__(self, random):
        self.random = random
        self.existing = set(INITIAL_FILES)
        # Most steps use the same file, so that they interact.
        self.favorite = random.choice(NAMES)

    def pick(self, names):
        if self.favorite in names and self.random.random() < 0.5:
            return self.favorite
        return self.random.choice(sorted(names))

    def change_contents(self, verb):
        name = self.pick(NAMES)
        self.existing.add(name)
        offset = self.random.choice(OFFSETS)
        count = self.random.choice(COUNTS)
        if verb in ("append", "rewrite"):
            return f"{verb} {name} {count}"
        if verb == "truncate":
            return f"{verb} {name} {offset}"
        return f"{verb} {name} {offset} {count}"

    def use_name(self, verb):
        name = self.pick(self.existing)
        other = self.pick(set(NAMES) - {name})
        if verb in ("rename", "unlink"):
            self.existing.remove(name)
        if verb in ("rename", "link"):
            self.existing.add(other)
        if verb in ("rename", "link", "exchange"):
            return f"{verb} {name} {other}"
        return f"{verb} {name}"

    def step(self, verb):
        if verb in ("commit", "fsync ."):
            return verb
        if verb in WRITES + LAYOUT_CHANGES:
            return self.change_contents(verb)
        if verb == "mkdir" or not self.existing:
            return "mkdir d"
        return self.use_name(verb)

    def steps(self, verbs, least, most):
        count = self.random.randint(least, most)
        return [self.step(self.random.choice(verbs)) for _ in range(count)]


def generate(random):
    """Returns the steps of one sequence. Half of all sequences have a fault."""
    generator = Generator(random)
    fault = random.choice([None, None, "full", "fail"])

    steps = generator.steps(ANYTHING, 1, 2 if fault else 5)
    if fault == "full":
        steps += ["commit", "full"]
        steps += generator.steps(2 * WRITES + LAYOUT_CHANGES + ["mkdir"], 1, 2)
    if fault == "fail":
        steps += ["fail"] + generator.steps(WRITES, 1, 1) + generator.steps(SYNCS, 1, 2)
    if fault:
        steps += ["heal"] + generator.steps(WRITES, 0, 1)
    return steps + generator.steps(2 * SYNCS + ["fsync .", "dsync", "append"], 1, 1)
