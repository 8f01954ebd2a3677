// A lin-kv node built on etcd's Raft library. See docs/guides/test-raft.md.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

type object = map[string]any

type message struct {
	Src  string
	Body struct {
		Type                 string
		MsgID                int      `json:"msg_id"`
		NodeID               string   `json:"node_id,omitempty"`
		NodeIDs              []string `json:"node_ids,omitempty"`
		Key, Value, From, To any
		Raft                 *raftpb.Message `json:",omitempty"`
	}
}

// id identifies a client's request.
func (m message) id() string { return fmt.Sprint(m.Src, "/", m.Body.MsgID) }

type node struct {
	name    string
	names   []string // The node with Raft ID i is names[i-1].
	raft    *raft.RawNode
	storage *storage
	values  map[any]any
	applied uint64
	done    map[string]bool    // The requests that have been applied, to ignore duplicates.
	pending map[string]message // The requests that this node must respond to.
	reads   []raft.ReadState   // The reads that wait for their index to be applied.
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (n *node) send(dest string, body object) {
	check(json.NewEncoder(os.Stdout).Encode(object{"src": n.name, "dest": dest, "body": body}))
}

func (n *node) reply(request message, body object) {
	delete(n.pending, request.id())
	body["in_reply_to"] = request.Body.MsgID
	n.send(request.Src, body)
}

func start(init message) *node {
	n := &node{name: init.Body.NodeID, names: init.Body.NodeIDs, values: map[any]any{},
		done: map[string]bool{}, pending: map[string]message{}}
	config := raft.Config{ElectionTick: 15, HeartbeatTick: 3, CheckQuorum: true,
		MaxSizePerMsg: 4096, MaxInflightMsgs: 16}
	var voters []uint64
	for i, name := range n.names {
		voters = append(voters, uint64(i+1))
		if name == n.name {
			config.ID = uint64(i + 1)
		}
	}
	n.storage = openStorage(voters)
	config.Storage = n.storage
	var err error
	n.raft, err = raft.NewRawNode(&config)
	check(err)
	n.reply(init, object{"type": "init_ok"})
	return n
}

func (n *node) handle(m message) {
	if m.Body.Raft != nil {
		_ = n.raft.Step(*m.Body.Raft) // Raft tolerates dropped messages.
		return
	}
	n.pending[m.id()] = m
	data, err := json.Marshal(m)
	check(err)
	if m.Body.Type == "read" && n.raft.BasicStatus().Lead != raft.None {
		n.raft.ReadIndex([]byte(m.id()))
	} else if m.Body.Type == "read" || n.raft.Propose(data) != nil {
		n.reply(m, object{"type": "error", "code": 11, "text": "no leader"})
	}
}

// execute runs a request on the key-value store and returns the response.
func (n *node) execute(m message) object {
	value, exists := n.values[m.Body.Key]
	switch {
	case m.Body.Type == "write":
		n.values[m.Body.Key] = m.Body.Value
		return object{"type": "write_ok"}
	case !exists:
		return object{"type": "error", "code": 20, "text": "no such key"}
	case m.Body.Type == "read":
		return object{"type": "read_ok", "value": value}
	case value != m.Body.From:
		return object{"type": "error", "code": 22, "text": "unexpected value"}
	}
	n.values[m.Body.Key] = m.Body.To
	return object{"type": "cas_ok"}
}

// process does the library's pending work in the required order: persist, send, apply.
func (n *node) process(ready raft.Ready) {
	n.storage.save(ready)
	for _, m := range ready.Messages {
		n.send(n.names[m.To-1], object{"type": m.Type.String(), "raft": m})
	}
	for _, entry := range ready.CommittedEntries {
		n.applied = entry.Index
		var m message
		if json.Unmarshal(entry.Data, &m) != nil || n.done[m.id()] {
			continue // A new leader's empty entry, or a duplicate.
		}
		n.done[m.id()] = true
		response := n.execute(m)
		if _, isPending := n.pending[m.id()]; isPending {
			n.reply(m, response)
		}
	}
	reads := append(n.reads, ready.ReadStates...)
	n.reads = nil
	for _, read := range reads {
		if read.Index > n.applied {
			n.reads = append(n.reads, read)
		} else if m, isPending := n.pending[string(read.RequestCtx)]; isPending {
			n.reply(m, n.execute(m))
		}
	}
	n.raft.Advance(ready)
}

func main() {
	flag.Parse()
	inbox := make(chan message)
	go func() {
		for stdin := json.NewDecoder(os.Stdin); ; {
			var m message
			if stdin.Decode(&m) != nil {
				os.Exit(0)
			}
			inbox <- m
		}
	}()
	n := start(<-inbox)
	for ticks := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-ticks:
			n.raft.Tick()
		case m := <-inbox:
			n.handle(m)
		}
		for n.raft.HasReady() {
			n.process(n.raft.Ready())
		}
	}
}
