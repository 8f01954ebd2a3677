"""Writes export.zip: thirty correct solutions of unique-ids, packaged as students and learning
management systems package them. Needs the Java starter in ./starter.
"""
import io, json, tarfile, zipfile
from pathlib import Path

PY, JS, GO, C = [Path(__file__).with_name(f"node.{e}").read_text() for e in ["py", "js", "go", "c"]]
JSON = Path("starter/Json.java").read_text()
JAVA = Path("starter/Node.java").read_text().replace(
    "            default:",
    """case "generate":
    reply(message, Map.of("type", "generate_ok", "id", nodeId + "-" + nextMsgId));
    break;
default:""",
)
LIBRARY = "def serve():\n" + "".join(f"    {line}\n" for line in PY.splitlines())
RUBY = """require "json"
STDOUT.sync = true
STDIN.each_line.with_index do |line, count|
  src, dest, body = JSON.parse(line).values_at("src", "dest", "body")
  answer = { type: body["type"] + "_ok", in_reply_to: body["msg_id"], id: "#{dest}-#{count}" }
  puts({ src: dest, dest: src, body: answer }.to_json)
end
"""
JUNK = {"__MACOSX/hw/._main.py": b"\0\5\26\7", ".DS_Store": b"\0", "report.pdf": b"%PDF"}
MAVEN = "hw/src/main/java/com/example/ids"


def encode(text):
    return text if isinstance(text, bytes) else text.encode()


def crlf(text):
    return text.replace("\n", "\r\n")


def zipped(files):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in files.items():
            archive.writestr(name, encode(text))
    return out.getvalue()


def tarred(files, mode="w:gz"):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode, encoding="latin-1", format=tarfile.GNU_FORMAT) as archive:
        for name, text in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(encode(text))
            archive.addfile(entry, io.BytesIO(encode(text)))
    return out.getvalue()


def packaged(text):
    return "package com.example.ids;\n" + text


def canvas(student, files):
    return {f"{student}_41000_{52000 + n}_{name}": text for n, (name, text) in enumerate(files.items())}


def moodle(student, files):
    return {f"{student}_730_assignsubmission_file/{name}": text for name, text in files.items()}


def blackboard(student, files):
    prefix = f"Homework 1_{student}_attempt_2026-03-01-23-59-07"
    return {f"{prefix}.txt": "Receipt", **{f"{prefix}_{name}": text for name, text in files.items()}}


def brightspace(student, files):
    return {f"8812-455 - {student} - Mar 1, 2026 11:59 PM/{name}": text for name, text in files.items()}


def gradescope(student, files):
    return {f"submission_{student}/{name}": text for name, text in files.items()}


SOLUTIONS = [
    {"ids.py": PY},
    {"ids.py": "import node\nnode.serve()", "node.py": LIBRARY},
    {"hw.zip": zipped({"hw/main.py": crlf("#!/usr/local/bin/python3 -u\n" + PY), **JUNK})},
    {"hw.tar.gz": tarred({"Übung 1/lösung.py": PY, "Übung 1/test_it.py": "import unittest"})},
    {"hw.zip": zipped({"ids/__main__.py": "from .net import serve\nserve()", "ids/net.py": LIBRARY})},
    {"final.zip": zipped({"final/hw.zip": zipped({"a.py": "\ufeff" + PY})})},
    {"run.sh": crlf('#!/bin/sh\nexec "$(dirname "$0")/a.py"\n'), "a.py": crlf("#!/usr/bin/env python3\n" + PY)},
    {"solution": "#!/usr/bin/env python3\n" + PY},
    {"HW.ZIP": zipped({"hw\\src\\server.py": PY, "hw\\plot.py": "print(1)", "hw\\venv\\bin\\main.py": PY})},
    {"ids.js": JS},
    {"index.js": "require('./net')", "net.js": JS, "package.json": '{"main": "index.js"}'},
    {"hw.zip": zipped({"a/src/start.js": "require('net2')", "a/node_modules/net2/index.js": JS, "a/package.json": json.dumps({"scripts": {"start": "node src/start.js"}, "dependencies": {"net2": "1"}})})},
    {"hw.tgz": tarred({"./app.mjs": "import './lib/net.cjs'", "./lib/net.cjs": JS, "./eslint.config.js": ""})},
    {"ids.js": crlf("#!/usr/bin/env node\n" + JS), "notes.md": ""},
    {"main.go": GO},
    {"main.go": crlf(GO), "go.mod": crlf("module ids\n\ngo 1.18\n"), "main_test.go": "package main\nbroken"},
    {"hw.zip": zipped({"hw/cmd/ids/main.go": GO, "hw/go.mod": "module example.org/hw\n\ngo 1.18.3\n", **JUNK})},
    {"hw.tar": tarred({"hw/unique-ids/main.go": GO, "hw/echo/main.go": "package main\nfunc main() {}", "hw/go.mod": "module hw\ngo 1.18"}, "w")},
    {"hw.zip": zipped({"Makefile": "", "2-unique-ids/go.mod": "module ids", "2-unique-ids/main.go": "package main\nfunc main() { serve() }", "2-unique-ids/net.go": GO.replace("func main", "func serve")})},
    {"hw.zip": zipped({"main.go": GO, "node": b"\xcf\xfa\xed\xfe", "run.sh": "maelstrom test --bin ./node"})},
    {"Node.java": JAVA, "Json.java": JSON},
    {"hw.zip": zipped({f"{MAVEN}/Node.java": packaged(JAVA), f"{MAVEN}/Json.java": packaged(JSON), "hw/src/test/java/NodeTest.java": "import org.junit.Test;", "hw/pom.xml": "<dependency><scope>test</scope></dependency>"})},
    {"src.zip": zipped({"src/Node.java": crlf("// Müller\n" + JAVA).encode("latin-1"), "src/Json.java": JSON})},
    {"node.c": C},
    {"hw.zip": zipped({"src/main.c": '#include "ids.h"\nint main() { serve(); }', "src/ids.c": C.replace("int main", "void serve"), "include/ids.h": "void serve(void);", "Makefile": ""})},
    {"ids.cpp": C},
    {"ids.rb": RUBY},
    {"ids.rb": "require_relative 'net'", "net.rb": crlf(RUBY)},
    {"hw.zip": zipped({"a/b/c/ids.rb": RUBY, "README.md": ""})},
    {"hw.zip": zipped({"parts/ids.py": "from lib import net\nnet.serve()", "lib/net.py": LIBRARY, "parts/ids_old.py": PY})},
]

export = {"index.html": "", "submission_metadata.yml": ""}
for number, files in enumerate(SOLUTIONS):
    system = [canvas, canvas, moodle, blackboard, brightspace, gradescope, moodle][number % 7]
    export.update(system("student" + "".join(chr(ord("a") + int(digit)) for digit in f"{number:02}"), files))
Path("export.zip").write_bytes(zipped(export))
