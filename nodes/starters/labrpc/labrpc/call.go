package labrpc

import (
	"bytes"
	"encoding/gob"
	"log"
	"reflect"
	"strings"
	"time"
)

// ClientEnd is the way to one node.
type ClientEnd struct {
	network *Network
	dest    string
}

// MakeEnd returns the way to the node with this name.
func (n *Network) MakeEnd(dest string) *ClientEnd { return &ClientEnd{n, dest} }

// Call runs a method such as "Raft.AppendEntries" on the other node and waits for its reply. It
// returns false if none came in time; the method may have run all the same. Arguments and reply
// travel as gob, in the field `wire`. The other fields of a message are only for reading.
func (e *ClientEnd) Call(method string, args interface{}, reply interface{}) bool {
	n := e.network
	wire := encode(args)
	// Decoded again, because args may share memory with a log that changes meanwhile.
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
	// isFigure2 is whether its calls are shown as the messages of the workload `raft`.
	isFigure2 bool
}

// MakeService offers the methods of the form `func (r *T) Name(args A, reply *R)`.
func MakeService(receiver interface{}) *Service {
	service := &Service{receiver: reflect.ValueOf(receiver)}
	err := service.matchFigure2()
	if err != nil {
		log.Printf("labrpc: Raft's rules cannot read these calls; test with -w lin-kv: %v", err)
	}
	service.isFigure2 = err == nil
	return service
}

// AddService sets the node's service. It must be there before the first call arrives.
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
