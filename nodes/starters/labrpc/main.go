// A linearizable key-value store on top of a Raft written for labrpc. Build it with build.sh.
//
// Every request, including a read, becomes a command in the log. The node that received the request
// responds after applying the command itself, so a follower's incorrect log is visible to clients.
package main

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"encoding/json"
	"flag"
	"log"
	"math/rand"
	"reflect"
	"runtime"
	"time"

	"adapter/labrpc"
	"adapter/raft"
)

var (
	snapshotEvery = flag.Int("snapshot", 0, "call Snapshot every N entries (0 disables snapshots)")
	callTimeout   = flag.Duration("call-timeout", time.Second, "how long Call waits before it returns false")
)

// A request is proposed repeatedly until it gets a response, up to the default client timeout.
const (
	retryAfter = 500 * time.Millisecond
	attempts   = 10
)

type node struct {
	network *labrpc.Network
	store   *store
	raft    interface {
		Start(command interface{}) (index int, term int, isLeader bool)
	}
}

func main() {
	flag.Parse()
	runtime.GOMAXPROCS(1) // virtual time runs one thread at a time, so idle threads only add overhead
	var seed int64
	check(binary.Read(cryptorand.Reader, binary.BigEndian, &seed))
	rand.Seed(seed) // like the course's tester; otherwise all nodes would pick the same timeouts

	n := &node{network: labrpc.MakeNetwork()}
	n.network.Timeout = *callTimeout
	n.store = newStore(n.network.Send)
	n.network.Run(n.handle)
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func (n *node) handle(message labrpc.Message) {
	var body struct {
		request
		NodeID  string          `json:"node_id"`
		NodeIDs []string        `json:"node_ids"`
		Op      json.RawMessage `json:"op"`
	}
	check(json.Unmarshal(message.Body, &body))
	switch body.Type {
	case "init":
		n.network.ID, n.network.IDs = body.NodeID, body.NodeIDs
		n.start()
		n.network.Send(message.Src, labrpc.Fields{"type": "init_ok", "in_reply_to": body.MsgID})
	case "read", "write", "cas":
		body.Client = message.Src
		n.store.await(body.request)
		go n.propose(body.request)
	case "forward":
		go n.raft.Start(string(body.Op))
	case "error": // replying to an error could cause an endless exchange
	default:
		n.network.Send(message.Src, failure(body.request, 10, "this node does not know "+body.Type))
	}
}

// start calls Make through reflection, because its types live in different packages each year.
func (n *node) start() {
	var peers []*labrpc.ClientEnd
	me := 0
	for i, id := range n.network.IDs {
		peers = append(peers, n.network.MakeEnd(id))
		if id == n.network.ID {
			me = i
		}
	}
	makeRaft := reflect.ValueOf(raft.Make)
	persister := reflect.New(makeRaft.Type().In(2).Elem()).Interface().(interface {
		Open(path string)
		ReadSnapshot() []byte
	})
	persister.Open("raft.state")
	n.store.restore(persister.ReadSnapshot())
	// Some Rafts seed their timeouts from the clock, and virtual clocks start at similar times.
	time.Sleep(time.Duration(rand.Int63n(int64(10 * time.Millisecond))))

	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, makeRaft.Type().In(3).Elem()), 0)
	made := makeRaft.Call([]reflect.Value{
		reflect.ValueOf(peers), reflect.ValueOf(me), reflect.ValueOf(persister), applyCh,
	})[0].Interface()
	reflect.ValueOf(&n.raft).Elem().Set(reflect.ValueOf(made))
	n.network.AddService(labrpc.MakeService(made))
	go func() {
		for message, open := applyCh.Recv(); open; message, open = applyCh.Recv() {
			n.apply(message)
		}
	}()
}

// propose adds a request to the log. The Raft interface does not expose the leader, so a follower
// forwards the request to all nodes, and Start rejects it everywhere but on the leader. The command
// is a string, because gob supports strings and they are comparable.
func (n *node) propose(r request) {
	command, err := json.Marshal(r)
	check(err)
	for i := 0; i < attempts && n.store.isAwaited(r); i++ {
		if _, _, isLeader := n.raft.Start(string(command)); !isLeader {
			for _, id := range n.network.IDs {
				if id != n.network.ID {
					n.network.Send(id, labrpc.Fields{"type": "forward", "op": r})
				}
			}
		}
		time.Sleep(retryAfter)
	}
}

// apply handles an ApplyMsg from any version of the course since 2018.
func (n *node) apply(message reflect.Value) {
	field := message.FieldByName
	if valid := field("SnapshotValid"); valid.IsValid() && valid.Bool() {
		term, index := int(field("SnapshotTerm").Int()), int(field("SnapshotIndex").Int())
		snapshot := field("Snapshot").Bytes()
		// In the 2021 and 2022 labs, the service asks Raft before it installs a snapshot.
		asked, asks := n.raft.(interface{ CondInstallSnapshot(int, int, []byte) bool })
		if !asks || asked.CondInstallSnapshot(term, index, snapshot) {
			n.store.restore(snapshot)
		}
	} else if field("CommandValid").Bool() {
		index := int(field("CommandIndex").Int())
		isNew := n.store.apply(index, field("Command").Interface())
		compactor, compacts := n.raft.(interface{ Snapshot(int, []byte) })
		if isNew && compacts && *snapshotEvery > 0 && index%*snapshotEvery == 0 {
			compactor.Snapshot(index, n.store.snapshot())
		}
	}
}
