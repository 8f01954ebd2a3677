// Package raftapi defines the types shared by Raft and its service, as in the labs since 2025.
package raftapi

// Raft is the interface that Make returns. It omits Kill, because a node stops with its process.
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
