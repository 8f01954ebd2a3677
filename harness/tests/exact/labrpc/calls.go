package raft

import "fmt"

type RequestVoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type AppendEntriesArgs struct {
	Term, LeaderId, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                                 []Entry
}

type InstallSnapshotArgs struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

// Reply is the response to all three RPCs. Next is the index to retry from after a rejection.
type Reply struct {
	Term, Next           int
	VoteGranted, Success bool
}

func (rf *Raft) campaign() {
	rf.Term, rf.VotedFor = rf.Term+1, rf.me
	rf.persist()
	rf.postponeElection()
	votes := 0
	count := func(reply Reply) {
		if reply.VoteGranted {
			if votes++; votes == len(rf.peers)/2+1 {
				rf.lead()
			}
		}
	}
	count(Reply{VoteGranted: true})
	args := &RequestVoteArgs{rf.Term, rf.me, rf.last(), rf.termAt(rf.last())}
	rf.toOthers(func(peer int) { rf.call(peer, "Raft.RequestVote", args, count) })
}

func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *Reply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	isCurrent := rf.observe(args.Term)
	isFree := rf.VotedFor == noVote || rf.VotedFor == args.CandidateId
	lastTerm := rf.termAt(rf.last())
	isUpToDate := args.LastLogTerm > lastTerm ||
		args.LastLogTerm == lastTerm && args.LastLogIndex >= rf.last()
	if isCurrent && isFree && isUpToDate {
		rf.VotedFor, reply.VoteGranted = args.CandidateId, true
		rf.persist()
		rf.postponeElection()
	}
	reply.Term = rf.Term
}

func (rf *Raft) lead() {
	fmt.Println("leader of term", rf.Term) // Logs to stdout, as student solutions do.
	rf.isLeader = true
	rf.next, rf.match = make([]int, len(rf.peers)), make([]int, len(rf.peers))
	rf.toOthers(func(peer int) {
		rf.next[peer] = rf.last() + 1
		rf.replicate(peer)
	})
}

func (rf *Raft) replicate(peer int) {
	prev, end := rf.next[peer]-1, rf.last()
	var args interface{}
	method := "Raft.AppendEntries"
	if prev < rf.Base {
		method, end = "Raft.InstallSnapshot", rf.Base
		args = &InstallSnapshotArgs{rf.Term, rf.Base, rf.termAt(rf.Base), rf.snapshot}
	} else {
		entries := append([]Entry{}, rf.Log[prev-rf.Base+1:]...)
		args = &AppendEntriesArgs{rf.Term, rf.me, prev, rf.termAt(prev), rf.commit, entries}
	}
	rf.call(peer, method, args, func(reply Reply) {
		if reply.Success && end > rf.match[peer] {
			rf.match[peer], rf.next[peer] = end, end+1
			rf.advanceCommit()
		} else if !reply.Success && rf.next[peer] == prev+1 {
			rf.next[peer] = reply.Next
			rf.replicate(peer)
		}
	})
}

func (rf *Raft) advanceCommit() {
	for index := rf.last(); index > rf.commit && rf.termAt(index) == rf.Term; index-- {
		copies := 1
		for _, match := range rf.match {
			if match >= index {
				copies++
			}
		}
		if copies > len(rf.peers)/2 {
			rf.commitUpTo(index)
		}
	}
}

func (rf *Raft) commitUpTo(index int) {
	if index > rf.commit {
		rf.commit = index
		rf.committed.Signal()
	}
}

// follow reports whether an RPC is from the current leader, and if so resets the election timer.
func (rf *Raft) follow(term int, reply *Reply) bool {
	isCurrent := rf.observe(term)
	if isCurrent {
		rf.postponeElection()
	}
	reply.Term = rf.Term
	return isCurrent
}

func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *Reply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if !rf.follow(args.Term, reply) {
		return
	}
	prev := args.PrevLogIndex
	if prev > rf.last() || prev >= rf.Base && rf.termAt(prev) != args.PrevLogTerm {
		reply.Next = rf.commit + 1
		return
	}
	for i, entry := range args.Entries {
		index := prev + 1 + i
		if index > rf.last() || index > rf.Base && rf.termAt(index) != entry.Term {
			rf.Log = append(rf.Log[:index-rf.Base], args.Entries[i:]...)
			rf.persist()
			break
		}
	}
	if end := prev + len(args.Entries); end < args.LeaderCommit {
		rf.commitUpTo(end)
	} else {
		rf.commitUpTo(args.LeaderCommit)
	}
	reply.Success = true
}

func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *Reply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	reply.Success = rf.follow(args.Term, reply)
	if reply.Success && args.LastIncludedIndex > rf.commit {
		rf.compact(args.LastIncludedIndex, args.LastIncludedTerm, args.Data)
		rf.commitUpTo(args.LastIncludedIndex)
	}
}
