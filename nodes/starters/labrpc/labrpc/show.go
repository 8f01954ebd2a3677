package labrpc

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// shapeOf returns the names used to display a method: those of Figure 2, or its own.
func (n *Network) shapeOf(method string) shape {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, shape := range figure2 {
		if shape.method == method && n.service != nil && n.service.isFigure2 {
			return shape
		}
	}
	return shape{message: method}
}

func (n *Network) showCall(method string, args reflect.Value) Fields {
	shape := n.shapeOf(method)
	body := n.show(args, shape.args)
	body["type"] = shape.message
	return body
}

func (n *Network) showReply(method string, reply reflect.Value) Fields {
	shape := n.shapeOf(method)
	body := n.show(reply, shape.reply)
	body["type"] = shape.message + "_res"
	return body
}

// show returns the fields of a struct, renamed if they match one of the given names. Other fields
// stay capitalized, so they cannot be confused with protocol fields.
func (n *Network) show(value reflect.Value, names []string) Fields {
	body := Fields{}
	for _, field := range exported(value.Type()) {
		value := reflect.Indirect(value).FieldByIndex(field.Index)
		switch name := nameIn(names, field); name {
		case "":
			body[field.Name] = readable(value.Interface())
		case "entries":
			body[name] = showEntries(value)
		case "candidate_id", "leader_id":
			body[name] = n.nodeName(value)
		default:
			body[name] = number(value)
		}
	}
	return body
}

// number converts an integer or a bool to its base type, dropping methods such as MarshalJSON.
func number(value reflect.Value) interface{} {
	if value.Kind() == reflect.Bool {
		return value.Bool()
	}
	return value.Convert(reflect.TypeOf(0)).Interface()
}

func (n *Network) nodeName(value reflect.Value) interface{} {
	if i := number(value).(int); 0 <= i && i < len(n.IDs) {
		return n.IDs[i]
	}
	return number(value)
}

// showEntries returns the term and the command of each entry. The command is the field of type
// interface{}. Other fields may differ between replicas, so they are omitted.
func showEntries(entries reflect.Value) []Fields {
	shown := make([]Fields, entries.Len())
	for i := range shown {
		shown[i] = Fields{"op": nil}
	}
	for _, field := range exported(entries.Type().Elem()) {
		isTerm := nameIn(entry, field) != ""
		for i := range shown {
			value := reflect.Indirect(entries.Index(i)).FieldByIndex(field.Index)
			if isTerm {
				shown[i]["term"] = number(value)
			} else if value.Kind() == reflect.Interface {
				shown[i]["op"] = readable(value.Interface())
			}
		}
	}
	return shown
}

// readable returns a value as JSON. The store's commands are already JSON.
func readable(value interface{}) interface{} {
	switch value := value.(type) {
	case []byte:
		return fmt.Sprintf("%d bytes", len(value))
	case string:
		if strings.HasPrefix(value, "{") && json.Valid([]byte(value)) {
			return json.RawMessage(value)
		}
	}
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Sprintf("a %T", value)
	}
	return json.RawMessage(text)
}

// Reports elide the middle of a long message, so `wire` goes there. All other fields follow it.
var order = []string{
	"type", "term", "vote_granted", "success", "last_log_index", "last_log_term", "prev_log_index",
	"prev_log_term", "leader_commit", "msg_id", "in_reply_to", "rpc", "leader_id", "wire",
}

// MarshalJSON writes the fields in that order, then the remaining fields sorted by name.
func (f Fields) MarshalJSON() ([]byte, error) {
	var parts []string
	rest := map[string]interface{}{}
	for name, value := range f {
		rest[name] = value
	}
	for _, name := range order {
		if value, has := rest[name]; has {
			parts = append(parts, members(map[string]interface{}{name: value}))
			delete(rest, name)
		}
	}
	if len(rest) > 0 {
		parts = append(parts, members(rest))
	}
	return []byte("{" + strings.Join(parts, ",") + "}"), nil
}

// members returns an object as JSON without its braces.
func members(object map[string]interface{}) string {
	text, err := json.Marshal(object)
	check(err)
	return string(text[1 : len(text)-1])
}
