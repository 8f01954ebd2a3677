package tester

import (
	"encoding/binary"
	"log"
	"os"
	"sync"
)

// Persister keeps the state of a Raft and its snapshot in one file, so that a kill leaves both old
// or both new: the length of the state in 8 bytes, the state, the snapshot. It has the methods of
// all years.
type Persister struct {
	mu                  sync.Mutex
	path                string
	raftstate, snapshot []byte // some solutions read these, so they have the course's names
}

// Open reads what an earlier life of this node has saved, if there was one.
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

// write replaces the file. A kill ends the process and not the machine, so there is no fsync.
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

// Save replaces state and snapshot.
func (p *Persister) Save(state, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.write(state, snapshot)
}

// SaveStateAndSnapshot is the name of Save until 2022.
func (p *Persister) SaveStateAndSnapshot(state, snapshot []byte) { p.Save(state, snapshot) }

// SaveRaftState replaces the state and keeps the snapshot.
func (p *Persister) SaveRaftState(state []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.write(state, p.snapshot)
}

// saved returns bytes that are never written again.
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

// RaftStateSize is in bytes.
func (p *Persister) RaftStateSize() int {
	state, _ := p.saved()
	return len(state)
}

// SnapshotSize is in bytes.
func (p *Persister) SnapshotSize() int {
	_, snapshot := p.saved()
	return len(snapshot)
}
