// Package raft implements Figure 2 of the Raft paper, plus snapshots, using only the interface of
// the 6.5840 course. ../labrpc.rs injects bugs into it by replacing source text.
package raft

import (
	"bytes"
	"math/rand"
	"sync"
	"time"

	"6.5840/labgob"
	"6.5840/labrpc"
	"6.5840/raftapi"
	tester "6.5840/tester1"
)

const (
	heartbeat = 100 * time.Millisecond
	noVote    = -1
)

type Entry struct {
	Term    int
	Command interface{}
}

// durable is the state that survives a crash. Log[0] represents the snapshot, at index Base.
type durable struct {
	Term, VotedFor, Base int
	Log                  []Entry
}

type Raft struct {
	mu        sync.Mutex
	committed *sync.Cond
	peers     []*labrpc.ClientEnd
	me        int
	persister *tester.Persister

	durable
	snapshot    []byte
	commit      int
	isLeader    bool
	electionAt  time.Time
	next, match []int
}

func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister,
	applyCh chan raftapi.ApplyMsg) raftapi.Raft {
	rf := &Raft{peers: peers, me: me, persister: persister, snapshot: persister.ReadSnapshot()}
	rf.committed = sync.NewCond(&rf.mu)
	if saved := persister.ReadRaftState(); len(saved) == 0 {
		rf.durable = durable{VotedFor: noVote, Log: make([]Entry, 1)}
	} else if err := labgob.NewDecoder(bytes.NewReader(saved)).Decode(&rf.durable); err != nil {
		panic(err)
	}
	rf.commit = rf.Base
	rf.postponeElection()
	go rf.tick()
	go rf.apply(applyCh, rf.Base)
	return rf
}

func (rf *Raft) GetState() (int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.Term, rf.isLeader
}

func (rf *Raft) PersistBytes() int { return rf.persister.RaftStateSize() }

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.isLeader {
		rf.Log = append(rf.Log, Entry{rf.Term, command})
		rf.persist()
		rf.advanceCommit()
		rf.toOthers(rf.replicate)
	}
	return rf.last(), rf.Term, rf.isLeader
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.Base {
		rf.compact(index, rf.termAt(index), snapshot)
	}
}

func (rf *Raft) compact(index, term int, snapshot []byte) {
	log := []Entry{{Term: term}}
	if index <= rf.last() && rf.termAt(index) == term {
		log = append(log, rf.Log[index-rf.Base+1:]...)
	}
	rf.Base, rf.Log, rf.snapshot = index, log, snapshot
	rf.persist()
}

func (rf *Raft) last() int            { return rf.Base + len(rf.Log) - 1 }
func (rf *Raft) termAt(index int) int { return rf.Log[index-rf.Base].Term }

func (rf *Raft) persist() {
	var state bytes.Buffer
	if err := labgob.NewEncoder(&state).Encode(rf.durable); err != nil {
		panic(err)
	}
	rf.persister.Save(state.Bytes(), rf.snapshot)
}

func (rf *Raft) postponeElection() {
	rf.electionAt = time.Now().Add(3*heartbeat + time.Duration(rand.Int63n(int64(4*heartbeat))))
}

// observe steps down if term is newer, and reports whether term is now the current term.
func (rf *Raft) observe(term int) bool {
	if term > rf.Term {
		rf.Term, rf.VotedFor, rf.isLeader = term, noVote, false
		rf.persist()
	}
	return term == rf.Term
}

func (rf *Raft) toOthers(send func(peer int)) {
	for peer := range rf.peers {
		if peer != rf.me {
			send(peer)
		}
	}
}

// call sends an RPC asynchronously. The callback runs under the lock if the term is unchanged.
func (rf *Raft) call(peer int, method string, args interface{}, then func(Reply)) {
	term := rf.Term
	go func() {
		var reply Reply
		if rf.peers[peer].Call(method, args, &reply) {
			rf.mu.Lock()
			defer rf.mu.Unlock()
			if rf.observe(reply.Term) && rf.Term == term {
				then(reply)
			}
		}
	}()
}

func (rf *Raft) tick() {
	for {
		rf.mu.Lock()
		if rf.isLeader {
			rf.postponeElection()
			rf.toOthers(rf.replicate)
		} else if time.Now().After(rf.electionAt) {
			rf.campaign()
		}
		rf.mu.Unlock()
		time.Sleep(heartbeat)
	}
}

func (rf *Raft) apply(applyCh chan raftapi.ApplyMsg, applied int) {
	for {
		rf.mu.Lock()
		for applied >= rf.commit {
			rf.committed.Wait()
		}
		var message raftapi.ApplyMsg
		if applied++; applied <= rf.Base {
			applied = rf.Base
			message.SnapshotValid, message.Snapshot = true, rf.snapshot
			message.SnapshotIndex, message.SnapshotTerm = applied, rf.termAt(applied)
		} else {
			message.CommandValid, message.CommandIndex = true, applied
			message.Command = rf.Log[applied-rf.Base].Command
		}
		rf.mu.Unlock()
		applyCh <- message
	}
}
