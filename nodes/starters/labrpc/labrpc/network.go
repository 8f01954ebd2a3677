// Package labrpc sends remote procedure calls as Splitbrain messages: one line of JSON each, on
// stdin and stdout.
package labrpc

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"sync"
	"syscall"
	"time"
)

// Message is one line of stdin.
type Message struct {
	Src  string
	Body json.RawMessage
}

// Fields is the body of an outgoing message.
type Fields map[string]interface{}

// header holds the body fields that this package reads.
type header struct {
	MsgID     int64  `json:"msg_id"`
	InReplyTo int64  `json:"in_reply_to"`
	Method    string `json:"rpc"`
	Gob       []byte `json:"wire"`
}

// Network is one node's connection to all others.
type Network struct {
	// ID and IDs are the names of this node and of all nodes, from init.
	ID  string
	IDs []string
	// Timeout is how long a call waits for its reply.
	Timeout time.Duration

	mu      sync.Mutex
	lastID  int64
	waiting map[int64]chan []byte
	service *Service
}

var stdout = claimStdout()

// claimStdout reserves stdout for messages, and redirects all other output to stderr.
func claimStdout() *os.File {
	fd, err := syscall.Dup(1)
	if err == nil {
		err = syscall.Dup2(2, 1)
	}
	check(err)
	return os.NewFile(uintptr(fd), "stdout")
}

func check(err error) {
	if err != nil {
		log.Panic("labrpc: ", err)
	}
}

// MakeNetwork creates the network for this process. The length of a file counts restarts, and each
// gets its own msg_id range, so a late reply to a killed process cannot match a new call.
func MakeNetwork() *Network {
	lives, err := os.OpenFile("lives", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	check(err)
	defer lives.Close()
	earlier, err := lives.Seek(0, io.SeekEnd)
	check(err)
	_, err = lives.WriteString(".")
	check(err)
	return &Network{lastID: earlier * 1e9, waiting: map[int64]chan []byte{}}
}

// Send writes one message.
func (n *Network) Send(dest string, body interface{}) {
	line, err := json.Marshal(Fields{"src": n.ID, "dest": dest, "body": body})
	check(err)
	_, err = stdout.Write(append(line, '\n')) // os.File serializes concurrent writes
	check(err)
}

// Run serves calls and replies until stdin is closed. It passes other messages to handle, in order.
func (n *Network) Run(handle func(Message)) {
	// Go polls non-blocking files. A blocking read would stall goroutines that are ready to run.
	check(syscall.SetNonblock(0, true))
	lines := json.NewDecoder(os.NewFile(0, "stdin"))
	for lines.More() {
		var message Message
		var head header
		check(lines.Decode(&message))
		check(json.Unmarshal(message.Body, &head))
		switch {
		case head.Gob == nil:
			handle(message)
		case head.Method != "":
			go n.serve(message.Src, head)
		default:
			if replied := n.forget(head.InReplyTo); replied != nil {
				replied <- head.Gob
			}
		}
	}
}

// expect assigns an ID to a call, and returns the channel for its reply.
func (n *Network) expect() (int64, chan []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastID++
	n.waiting[n.lastID] = make(chan []byte, 1)
	return n.lastID, n.waiting[n.lastID]
}

// forget stops waiting for a reply and returns its channel, or nil if the call is not pending.
func (n *Network) forget(id int64) chan []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	replied := n.waiting[id]
	delete(n.waiting, id)
	return replied
}
