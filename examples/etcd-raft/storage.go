package main

import (
	"encoding/json"
	"flag"
	"os"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

var fewerSyncs = flag.Bool("fewer-syncs", false, "only sync when there are new entries (a bug)")

// storage is the library's in-memory storage, backed by a write-ahead log.
type storage struct {
	*raft.MemoryStorage
	file *os.File
}

type record struct {
	State   raftpb.HardState
	Entries []raftpb.Entry
}

// openStorage starts from a snapshot that names the voters, and replays the write-ahead log.
func openStorage(voters []uint64) *storage {
	file, err := os.OpenFile("raft.wal", os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	check(err)
	directory, err := os.Open(".")
	check(err)
	check(directory.Sync())
	s := &storage{raft.NewMemoryStorage(), file}
	first := raftpb.SnapshotMetadata{Index: 1, Term: 1, ConfState: raftpb.ConfState{Voters: voters}}
	check(s.ApplySnapshot(raftpb.Snapshot{Metadata: first}))
	for records, end := json.NewDecoder(file), int64(0); ; end = records.InputOffset() {
		var r record
		if records.Decode(&r) != nil {
			check(file.Truncate(end)) // A power loss may have left a partial record.
			check(file.Sync())
			return s
		}
		s.apply(r)
	}
}

func (s *storage) save(ready raft.Ready) {
	if raft.IsEmptyHardState(ready.HardState) && len(ready.Entries) == 0 {
		return
	}
	r := record{ready.HardState, ready.Entries}
	check(json.NewEncoder(s.file).Encode(r))
	if len(ready.Entries) > 0 || ready.MustSync && !*fewerSyncs {
		check(s.file.Sync())
	}
	s.apply(r)
}

func (s *storage) apply(r record) {
	check(s.Append(r.Entries))
	if !raft.IsEmptyHardState(r.State) {
		check(s.SetHardState(r.State))
	}
}
