#!/bin/sh
# Builds `node`, beside this script, from the Raft in a directory. Works on a copy: nothing in that
# directory changes.
set -eu

if [ $# -ne 1 ] || ! grep -qs '^func Make(' "$1"/*.go; then
    echo "usage: $0 DIR, where DIR has raft.go with its function Make: src/raft or src/raft1" >&2
    exit 2
fi
adapter=$(cd "$(dirname "$0")" && pwd)
raft=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# copy FROM TO: the Go files of a tree, without tests.
copy() {
    mkdir -p "$2"
    (cd "$1" && find . -type f \( -name '*.go' -o -name go.sum \) ! -name '*_test.go' |
        tar -cf - -T -) | tar -xf - -C "$2"
}

# The module comes along for its helper packages, its dependencies and its version of Go.
manifest=$(cd "$raft" && go env GOMOD)
if [ -f "$manifest" ]; then
    copy "$(dirname "$manifest")" "$work"
else
    manifest=$adapter/go.mod
fi
cd "$work"
grep -E '^(module|go) ' "$manifest" >go.mod
module=$(awk '$1 == "module" { gsub(/["\r]/, ""); print $2 }' go.mod)

copy "$adapter" splitbrain
mkdir splitbrain/raft
# Until 2024 the Persister belonged to the package raft.
sed 's/^package tester/package raft/' splitbrain/tester1/persister.go >splitbrain/raft/splitbrain.go
# The files of the course's tester stay behind, whatever they are called in this year.
for file in "$raft"/*.go; do
    grep -Eq '^(import)?\s*"testing"|^type (Persister|rfsrv|Rfproxy) struct' "$file" ||
        cp "$file" splitbrain/raft/
done
# Solutions add fields to ApplyMsg.
if [ -d "$raft/../raftapi" ]; then
    rm splitbrain/raftapi/*.go
    cp "$raft"/../raftapi/*.go splitbrain/raftapi/
fi
packages='labrpc|labgob|raftapi|tester1'
find . -name '*.go' -exec sed -Ei \
    -e "s#^((import)?\s*\w*\s*)\"([^\"]*/)?($packages)\"#\1\"$module/splitbrain/\4\"#" \
    -e "s#\"adapter/raft\"#\"$module/splitbrain/raft\"#" {} +

# Dependencies are mostly the tester's. They are fetched only if the Raft imports one.
go list -deps ./splitbrain >/dev/null 2>&1 || cp "$manifest" go.mod
CGO_ENABLED=0 go build -mod=mod -trimpath -o "$adapter/node" ./splitbrain
