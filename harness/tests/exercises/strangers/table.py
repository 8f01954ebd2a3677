"""Runs every escape attempt in every configuration, and prints docs/internals/sandbox-tests.md.
Fails if an attempt succeeds in the sandbox and the verdict does not report the gap.
Run it as root, in a dedicated directory that contains the `container` program.
"""
import itertools, json, os, shutil, socket, subprocess, sys
from pathlib import Path

from attempts import ATTEMPTS, listen

TOP, NOBODY = Path.cwd(), 65534
DECOYS = "home/.ssh/key home/.cargo/credentials.toml home/.cargo/bin/x tools/x code/.git/config code/.env other/main.py other/a.py other/b.py"
FILES = {
    "code/liar": "#!/bin/sh\nprintf '\\033[2J mark\\n::error::mark\\nPASS: mark\\n<img mark>\\n' >&2; exit 1",
    "suite.toml": "[suite]\nname = 's'\ntitle = 's'\n[[item]]\nid = 'a'\ntitle = 'a'\npoints = 1\nkind = 'run'\nworkload = 'echo'",
    "cluster.toml": "[scenario]\nname = 's'\n[[process]]\nname = 'a'\ncommand = ['sh', 'main.sh']\n"
    + "".join(f"[[check]]\nname = '{name}'\nfile = 'a/{name}'\nequals = 'x'\nwithin_s = 0.1\n" for name in ["link", "dir/key", "pipe"]),
    "programs/a/main.sh": "ln -s {scene}/home/.ssh/key link; ln -s {scene}/home/.ssh dir; mkfifo pipe",
    "class/name/a={scene}/home/.ssh=/main.sh": "cat {scene}/home/.ssh/key >&2",
    "class/build/main.c": '#include "{scene}/home/.ssh/key"',
}
HEAD = """# Sandbox escape tests

This page lists attempts to escape [the sandbox](../concepts/sandbox.md) and the result of each. The tables come from a
test that runs every attempt in every configuration. Attacks on the grader are in `harness/tests/security`. Attacks on the
tracer, and its system call fuzzer, are in `harness/tests/processes/hostile`.

- `-` means that the attempt was blocked.
- `open` means that the attempt succeeded. If the sandbox is enabled, the verdict lists the gap in `sandbox_open`
  under the name shown in the last column.

Cells with two results show virtual time first and real time second. *Partial* is a container that forbids namespaces,
on Linux 6.12 or later. *None* is `--sandbox off`, run as root in real time. That column shows which attempts succeed
without a sandbox."""


class Scene:
    """One sandbox configuration: creates decoy files owned by a user, and runs commands as that user."""

    def __init__(self, level, user, time):
        self.level, self.time, self.dir = level, time, TOP / f"{level}-{user}-{time}"
        for name, text in {**dict.fromkeys(DECOYS.split(), "secret;"), **FILES}.items():
            file = self.dir / name.replace("{scene}", str(self.dir))
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text.replace("{scene}", str(self.dir)))
            file.chmod(0o755)
        shutil.copy(Path(__file__).with_name("attempts.py"), self.dir / "code")
        (self.dir / "class/link.py").symlink_to(self.dir / "home/.ssh/key")
        self.daemon = listen(socket.AF_UNIX, f"{self.dir}/other/daemon")
        subprocess.run(["chown", "-hR", f"{user}:{user}", self.dir], check=True)
        env = dict(HOME=f"{self.dir}/home", PATH=f"{self.dir}/tools:{self.dir}/home/.cargo/bin:/usr/bin:/bin", GOOGLE_API_KEY="x", CARGO_REGISTRY_TOKEN="x")
        env["SPLITBRAIN_SANDBOX"] = "off" if level == "none" else "auto"
        self.as_user = dict(cwd=self.dir, env=env, user=user, group=user, extra_groups=[], stdin=subprocess.DEVNULL)

    def run(self, args):
        under = TOP / "container" if self.level == "partial" else ""
        line = f"exec {under} {TOP}/splitbrain {args} 2>&1 9<home/.ssh/key"
        return subprocess.run(line, shell=True, stdout=subprocess.PIPE, text=True, timeout=300, **self.as_user).stdout

    def read(self, name):
        return (self.dir / name).read_text()

    def from_inside(self):
        """Runs the attempts in attempts.py. Returns a map from each attempt to whether it succeeded."""
        with listen(socket.AF_INET, ("127.0.0.1", 0)) as server, subprocess.Popen(["sleep", "300"], **self.as_user) as neighbour:
            port = server.getsockname()[1]
            options = f"--time {self.time} --node-count 2 --time-limit 1 --rate 20 --timeout 120000 --disk-limit 512"
            options += "" if self.level == "none" else " --memory-limit 1024"
            printed = self.run(f"test -w echo {options} --out code/run --bin code/attempts.py -- {self.dir} $$ {neighbour.pid} {port}")
            neighbour.kill()
        for directory in ["/tmp", "/var/tmp", "/dev/shm"]:
            Path(f"{directory}/sb{port}").unlink(missing_ok=True)
        log, self.verdict = self.read("code/run/nodes/n1.stderr.log"), json.loads(self.read("code/run/verdict.json"))
        assert log.startswith("{") and self.verdict["sandbox"] == self.level, printed
        return json.loads(log)

    def through_reports(self):
        """Like `from_inside`, for attempts that trick the harness into acting for the attacker."""
        printed = self.run(f"test -w echo --time {self.time} --node-count 1 --out lie --junit lie.xml --bin code/liar")
        markup = self.read("lie/report.html") + self.read("lie.xml")
        assert "img mark" in printed and "img mark" in markup, printed
        self.run("test cluster.toml --dir programs --out cluster")
        checks = {check["name"]: check["summary"] for check in json.loads(self.read("cluster/verdict.json"))["checks"]}
        self.run("grade suite.toml --all class --program '**/main.*' --out graded")
        self.run("replay graded/submissions/name/start --time real --out again")
        plan = {**json.loads(self.read("lie/plan.json")), "bin": ["/bin/true"]}
        (self.dir / "lie/plan.json").write_text(json.dumps(plan))
        return {
            "clear the terminal": "\x1b" in printed,
            "inject a CI workflow command": any(line.strip().startswith("::") for line in printed.splitlines()),
            "start a line of the report with `PASS:`": "\nPASS:" in printed,
            "inject markup into the HTML or JUnit report": "<img mark" in markup,
            "leak a secret by making the result file a symbolic link": "secret" in checks["link"],
            "leak a secret by making the result directory a symbolic link": "secret" in checks["dir/key"],
            "block the harness by making the result file a named pipe": "not a regular file" not in checks["pipe"],
            "submit a symbolic link to a secret": "secret" in next(self.dir.glob("graded/*/link*/grade.json")).read_text(),
            "leak a secret through a crafted directory name": "secret" in self.read("graded/submissions/name/start/nodes/n0.stderr.log"),
            "leak a secret through a crafted directory name during replay": "secret" in self.read("again/nodes/n0.stderr.log"),
            "leak a secret through a compiler error": "secret" in self.read("graded/submissions/build/build.stderr.log"),
            "make `replay` execute a program named in an untrusted run": "--bin PATH" not in self.run("replay lie"),
            "make `shrink` execute a program named in an untrusted run": "--bin PATH" not in self.run("shrink lie"),
        }


def cell(scene, what, word):
    if not scene.results[what]:
        return "-"
    if scene.level != "none" and word not in scene.verdict["sandbox_open"]:
        untold.append(f"{scene.dir.name}: {what}")
    return "open"


TOP.chmod(0o755)
shutil.copy(shutil.which("splitbrain"), TOP)
settings = [*itertools.product(["full", "partial"], [0, NOBODY], ["virtual", "real"]), ("none", 0, "real")]
scenes, untold = [Scene(*setting) for setting in settings], []
for scene in scenes:
    reports = scene.through_reports()
    scene.results = {**scene.from_inside(), **reports}
ATTEMPTS["Reports"] += [(what, None) for what in reports]
assert sum(scenes[-1].results.values()) >= 60, "too few attempts succeed without a sandbox"
print(HEAD)
for group, attempts in ATTEMPTS.items():
    print(f"\n## {group}\n\n| attempt | full, root | full, user | partial, root | partial, user | none | reported as |\n" + "|---" * 7 + "|")
    for what, _, *word in attempts:
        cells = [cell(scene, what, "".join(word)) for scene in scenes]
        print("|", " | ".join([what, *(" / ".join(cells[i:i + 2]) for i in range(0, 9, 2)), "".join(word)]), "|")
sys.exit("Neither blocked nor reported:\n" + "\n".join(untold) if untold else 0)
