package tester

import (
	"encoding/binary"
	"log"
	"os"
	"sync"
)

// Persister stores the Raft state and the snapshot in one file, to update both atomically.
// The file holds the length of the state (8 bytes), the state, and the snapshot. Persister has the
// methods from every version of the course.
type Persister struct {
	mu                  sync.Mutex
	path                string
	raftstate, snapshot []byte // some solutions read these, so they have the course's names
}

// Open loads the data that this node saved before a restart, if any.
func (p *Persister) Open(path string) {
	p.path = path
	data, err := os.ReadFile(path)
	if err == nil {
		end := 8 + binary.BigEndian.Uint64(data)
		p.raftstate, p.snapshot = data[8:end], data[end:]
	} else if !os.IsNotExist(err) {
		log.Fatal(err)
	}
}

// write replaces the file. A kill stops the process, not the machine, so fsync is not needed.
func (p *Persister) write(state, snapshot []byte) {
	data := make([]byte, 8, 8+len(state)+len(snapshot))
	binary.BigEndian.PutUint64(data, uint64(len(state)))
	data = append(append(data, state...), snapshot...)
	err := os.WriteFile(p.path+".new", data, 0o644)
	if err == nil {
		err = os.Rename(p.path+".new", p.path)
	}
	if err != nil {
		log.Fatal(err)
	}
	p.raftstate, p.snapshot = data[8:8+len(state)], data[8+len(state):]
}

// Save replaces the state and the snapshot.
func (p *Persister) Save(state, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.write(state, snapshot)
}

// SaveStateAndSnapshot was the name of Save until 2022.
func (p *Persister) SaveStateAndSnapshot(state, snapshot []byte) { p.Save(state, snapshot) }

// SaveRaftState replaces the state and keeps the snapshot.
func (p *Persister) SaveRaftState(state []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.write(state, p.snapshot)
}

// saved returns the stored bytes, which are never modified afterward.
func (p *Persister) saved() (state, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.raftstate, p.snapshot
}

// ReadRaftState returns a copy of the state, empty if none was saved.
func (p *Persister) ReadRaftState() []byte {
	state, _ := p.saved()
	return append([]byte{}, state...)
}

// ReadSnapshot returns a copy of the snapshot, empty if none was saved.
func (p *Persister) ReadSnapshot() []byte {
	_, snapshot := p.saved()
	return append([]byte{}, snapshot...)
}

// RaftStateSize returns the size of the state in bytes.
func (p *Persister) RaftStateSize() int {
	state, _ := p.saved()
	return len(state)
}

// SnapshotSize returns the size of the snapshot in bytes.
func (p *Persister) SnapshotSize() int {
	_, snapshot := p.saved()
	return len(snapshot)
}
