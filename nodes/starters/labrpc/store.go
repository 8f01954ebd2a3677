package main

import (
	"bytes"
	"encoding/json"
	"log"
	"sync"

	"adapter/labrpc"
)

// request is a client request. Its JSON form is a command in the log.
type request struct {
	Type   string          `json:"type"`
	Key    json.RawMessage `json:"key,omitempty"`
	Value  json.RawMessage `json:"value,omitempty"`
	From   json.RawMessage `json:"from,omitempty"`
	To     json.RawMessage `json:"to,omitempty"`
	Client string          `json:"client"`
	MsgID  int64           `json:"msg_id"`
}

// session is a client's last executed request. A client has one pending request at a time and uses
// increasing IDs, so this is enough to execute each request at most once.
type session struct {
	MsgID  int64
	Answer json.RawMessage
}

// state is the replicated state. Its JSON form is a snapshot.
type state struct {
	Applied  int
	Values   map[string]json.RawMessage
	Sessions map[string]session
}

// store holds the state machine and the clients that are waiting on this node.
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

// apply executes the next log entry. It returns false if the entry was already applied.
func (s *store) apply(index int, command interface{}) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index <= s.Applied {
		return false
	}
	if index > s.Applied+1 {
		log.Fatalf("error: applyCh skipped entries: got index %d after %d", index, s.Applied)
	}
	s.Applied = index
	var r request
	text, _ := command.(string)
	if json.Unmarshal([]byte(text), &r) != nil {
		return true // an internal Raft entry, such as a no-op
	}
	if last, known := s.Sessions[r.Client]; !known || last.MsgID < r.MsgID {
		answer, err := json.Marshal(s.execute(r))
		check(err)
		s.Sessions[r.Client] = session{r.MsgID, answer}
	}
	// A response that arrived in a snapshot is also sent here, when its request is proposed again.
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

// restore installs a snapshot, unless it is empty or older than the current state.
func (s *store) restore(snapshot []byte) {
	if len(snapshot) == 0 {
		return
	}
	var restored state
	if err := json.Unmarshal(snapshot, &restored); err != nil {
		log.Fatalf("error: cannot decode a snapshot (expected the bytes that were passed to Snapshot): %v", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if restored.Applied > s.Applied {
		s.state = restored
	}
}
