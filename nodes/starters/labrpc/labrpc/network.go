// Package labrpc carries remote procedure calls as Splitbrain's messages: a line of JSON each, on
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

// Message is a line of stdin.
type Message struct {
	Src  string
	Body json.RawMessage
}

// Fields are the body of a message that is sent.
type Fields map[string]interface{}

// header is what this package reads of a body.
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

// claimStdout keeps stdout for messages. Whatever else is printed goes to stderr from here on.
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

// MakeNetwork begins a life of this node. Lives are counted by the length of a file, and each has
// its own range of msg_id: a late reply to a killed process must not pass for that of a new call.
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
	_, err = stdout.Write(append(line, '\n')) // os.File lets one Write finish before the next
	check(err)
}

// Run serves calls and replies until stdin ends. Other messages go to handle, one after the other.
func (n *Network) Run(handle func(Message)) {
	// Go polls a file that does not block. A blocking read would hold up goroutines that are ready.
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

// expect numbers a call, and returns where its reply will arrive.
func (n *Network) expect() (int64, chan []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastID++
	n.waiting[n.lastID] = make(chan []byte, 1)
	return n.lastID, n.waiting[n.lastID]
}

// forget ends the wait for a reply. The result is nil if it has ended before.
func (n *Network) forget(id int64) chan []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	replied := n.waiting[id]
	delete(n.waiting, id)
	return replied
}
