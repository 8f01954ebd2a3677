package main

import (
	"bytes"
	"encoding/json"
	"log"
	"sync"

	"adapter/labrpc"
)

// request is what a client asks. As JSON it is a command of the log.
type request struct {
	Type   string          `json:"type"`
	Key    json.RawMessage `json:"key,omitempty"`
	Value  json.RawMessage `json:"value,omitempty"`
	From   json.RawMessage `json:"from,omitempty"`
	To     json.RawMessage `json:"to,omitempty"`
	Client string          `json:"client"`
	MsgID  int64           `json:"msg_id"`
}

// session is the last request of a client that was executed. A client has one request open at a
// time and numbers them upwards, so this is enough to execute each at most once.
type session struct {
	MsgID  int64
	Answer json.RawMessage
}

// state is what is replicated. As JSON it is a snapshot.
type state struct {
	Applied  int
	Values   map[string]json.RawMessage
	Sessions map[string]session
}

// store is the state machine, and the clients that wait at this node.
type store struct {
	mu sync.Mutex
	state
	awaited map[string]int64
	send    func(dest string, body interface{})
}

func newStore(send func(string, interface{})) *store {
	empty := state{Values: map[string]json.RawMessage{}, Sessions: map[string]session{}}
	return &store{state: empty, awaited: map[string]int64{}, send: send}
}

func (s *store) await(r request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaited[r.Client] = r.MsgID
}

func (s *store) isAwaited(r request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, waits := s.awaited[r.Client]
	return waits && id == r.MsgID
}

// apply executes the next entry of the log, and returns false for one that it has had before.
func (s *store) apply(index int, command interface{}) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index <= s.Applied {
		return false
	}
	if index > s.Applied+1 {
		log.Fatalf("error: applyCh skips entries: index %d came after %d", index, s.Applied)
	}
	s.Applied = index
	var r request
	text, _ := command.(string)
	if json.Unmarshal([]byte(text), &r) != nil {
		return true // an entry of the Raft's own, such as a no-op
	}
	if last, known := s.Sessions[r.Client]; !known || last.MsgID < r.MsgID {
		answer, err := json.Marshal(s.execute(r))
		check(err)
		s.Sessions[r.Client] = session{r.MsgID, answer}
	}
	// An answer that came with a snapshot goes out here too, when its request is proposed again.
	if id, waits := s.awaited[r.Client]; waits && id == s.Sessions[r.Client].MsgID {
		delete(s.awaited, r.Client)
		s.send(r.Client, s.Sessions[r.Client].Answer)
	}
	return true
}

func (s *store) execute(r request) labrpc.Fields {
	answer := labrpc.Fields{"type": r.Type + "_ok", "in_reply_to": r.MsgID}
	value, exists := s.Values[string(r.Key)]
	switch {
	case r.Type == "write":
		s.Values[string(r.Key)] = r.Value
	case !exists:
		return failure(r, 20, "no such key")
	case r.Type == "read":
		answer["value"] = value
	case !bytes.Equal(value, r.From):
		return failure(r, 22, "the value is "+string(value))
	default:
		s.Values[string(r.Key)] = r.To
	}
	return answer
}

func failure(r request, code int, text string) labrpc.Fields {
	return labrpc.Fields{"type": "error", "in_reply_to": r.MsgID, "code": code, "text": text}
}

func (s *store) snapshot() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	snapshot, err := json.Marshal(s.state)
	check(err)
	return snapshot
}

// restore installs a snapshot, unless it is empty or behind.
func (s *store) restore(snapshot []byte) {
	if len(snapshot) == 0 {
		return
	}
	var restored state
	if err := json.Unmarshal(snapshot, &restored); err != nil {
		log.Fatalf("error: a snapshot is not what Snapshot was given: %v", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if restored.Applied > s.Applied {
		s.state = restored
	}
}
