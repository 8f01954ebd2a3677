package labrpc

import (
	"bytes"
	"encoding/gob"
	"log"
	"reflect"
	"strings"
	"time"
)

// ClientEnd is an endpoint for calling one node.
type ClientEnd struct {
	network *Network
	dest    string
}

// MakeEnd returns the endpoint for the named node.
func (n *Network) MakeEnd(dest string) *ClientEnd { return &ClientEnd{n, dest} }

// Call runs a method such as "Raft.AppendEntries" on the other node and waits for its reply. It
// returns false on a timeout, in which case the method may still have run. The arguments and the
// reply are gob-encoded in the `wire` field. The other fields of the message are informational.
func (e *ClientEnd) Call(method string, args interface{}, reply interface{}) bool {
	n := e.network
	wire := encode(args)
	// Decode a copy, because args may share memory with a log that changes concurrently.
	body := n.showCall(method, decode(wire, reflect.TypeOf(args)))
	id, replied := n.expect()
	body["msg_id"], body["rpc"], body["wire"] = id, method, wire
	n.Send(e.dest, body)
	timeout := time.NewTimer(n.Timeout)
	defer timeout.Stop()
	select {
	case wire := <-replied:
		check(gob.NewDecoder(bytes.NewReader(wire)).Decode(reply))
		return true
	case <-timeout.C:
		n.forget(id)
		return false
	}
}

// Service is an object whose methods other nodes call.
type Service struct {
	receiver reflect.Value
	// isFigure2 reports whether calls are shown as messages of the `raft` workload.
	isFigure2 bool
}

// MakeService exposes the methods of the form `func (r *T) Name(args A, reply *R)`.
func MakeService(receiver interface{}) *Service {
	service := &Service{receiver: reflect.ValueOf(receiver)}
	err := service.matchFigure2()
	if err != nil {
		log.Printf("labrpc: the raft workload cannot check these RPCs (%v). Test with -w lin-kv instead.", err)
	}
	service.isFigure2 = err == nil
	return service
}

// AddService sets the node's service. Call it before the first RPC arrives.
func (n *Network) AddService(service *Service) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.service = service
}

// handler finds a method by a name such as "Raft.AppendEntries".
func (s *Service) handler(method string) (reflect.Value, bool) {
	handler := s.receiver.MethodByName(method[strings.LastIndex(method, ".")+1:])
	found := handler.IsValid() && handler.Type().NumIn() == 2 &&
		handler.Type().In(1).Kind() == reflect.Ptr
	return handler, found
}

// serve runs one call and replies.
func (n *Network) serve(src string, call header) {
	handler, found := n.service.handler(call.Method)
	if !found {
		log.Panicf("labrpc: %s called %s, but there is no such method (args, *reply)", src, call.Method)
	}
	reply := reflect.New(handler.Type().In(1).Elem())
	handler.Call([]reflect.Value{decode(call.Gob, handler.Type().In(0)), reply})
	body := n.showReply(call.Method, reply)
	body["in_reply_to"], body["wire"] = call.MsgID, encode(reply.Interface())
	n.Send(src, body)
}

func encode(value interface{}) []byte {
	var wire bytes.Buffer
	check(gob.NewEncoder(&wire).Encode(value))
	return wire.Bytes()
}

func decode(wire []byte, t reflect.Type) reflect.Value {
	value := reflect.New(t)
	check(gob.NewDecoder(bytes.NewReader(wire)).DecodeValue(value))
	return value.Elem()
}
