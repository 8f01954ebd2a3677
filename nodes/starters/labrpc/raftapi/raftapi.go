// Package raftapi has the types between a Raft and its service, in the layout since 2025.
package raftapi

// Raft is what Make returns. Kill is left out: a node ends with its process.
type Raft interface {
	Start(command interface{}) (index int, term int, isLeader bool)
	GetState() (term int, isLeader bool)
	Snapshot(index int, snapshot []byte)
	PersistBytes() int
}

// ApplyMsg is a committed entry or a snapshot.
type ApplyMsg struct {
	Command      interface{}
	CommandIndex int
	CommandValid bool

	Snapshot      []byte
	SnapshotIndex int
	SnapshotTerm  int
	SnapshotValid bool
}
