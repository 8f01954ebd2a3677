#!/bin/sh
# Builds `node` next to this script, from the Raft implementation in DIR. The build uses a copy, so
# DIR is not modified.
set -eu

if [ $# -ne 1 ] || ! grep -qs '^func Make(' "$1"/*.go; then
    echo "usage: $0 DIR, where DIR contains the raft.go that defines Make (src/raft or src/raft1)" >&2
    exit 2
fi
adapter=$(cd "$(dirname "$0")" && pwd)
raft=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# copy FROM TO: copies the Go files in a directory tree, except for tests.
copy() {
    mkdir -p "$2"
    (cd "$1" && find . -type f \( -name '*.go' -o -name go.sum \) ! -name '*_test.go' |
        tar -cf - -T -) | tar -xf - -C "$2"
}

# Copy the whole module, for its helper packages, dependencies and Go version.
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
# Skip the course's tester files by content, because their names change from year to year.
for file in "$raft"/*.go; do
    grep -Eq '^(import)?\s*"testing"|^type (Persister|rfsrv|Rfproxy) struct' "$file" ||
        cp "$file" splitbrain/raft/
done
# Use the solution's raftapi, because it may add fields to ApplyMsg.
if [ -d "$raft/../raftapi" ]; then
    rm splitbrain/raftapi/*.go
    cp "$raft"/../raftapi/*.go splitbrain/raftapi/
fi
packages='labrpc|labgob|raftapi|tester1'
find . -name '*.go' -exec sed -Ei \
    -e "s#^((import)?\s*\w*\s*)\"([^\"]*/)?($packages)\"#\1\"$module/splitbrain/\4\"#" \
    -e "s#\"adapter/raft\"#\"$module/splitbrain/raft\"#" {} +

# Most dependencies belong to the tester. Fetch them only if the Raft code imports one.
go list -deps ./splitbrain >/dev/null 2>&1 || cp "$manifest" go.mod
CGO_ENABLED=0 go build -mod=mod -trimpath -o "$adapter/node" ./splitbrain
