package labrpc

import (
	"fmt"
	"reflect"
	"strings"
)

// shape describes an RPC from Figure 2 of the Raft paper, using the names of the `raft` workload.
type shape struct {
	method, message string
	args, reply     []string
}

var figure2 = []shape{
	{
		"Raft.RequestVote", "request_vote",
		[]string{"term", "candidate_id", "last_log_index", "last_log_term"},
		[]string{"term", "vote_granted"},
	},
	{
		"Raft.AppendEntries", "append_entries",
		[]string{"term", "leader_id", "prev_log_index", "prev_log_term", "entries", "leader_commit"},
		[]string{"term", "success"},
	},
}

// matchFigure2 fails unless all RPCs match Figure 2. A partial match is not enough, since checks
// that saw entries but no votes would fail a correct leader. An extra argument is also a mismatch,
// because it may change the meaning of a call, as a pre-vote flag does.
func (s *Service) matchFigure2() error {
	for _, shape := range figure2 {
		handler, found := s.handler(shape.method)
		if !found {
			return fmt.Errorf("method %s not found", shape.method)
		}
		args, reply := handler.Type().In(0), handler.Type().In(1)
		if err := match(args, shape.args); err != nil {
			return err
		}
		if err := match(reply, shape.reply); err != nil {
			return err
		}
		for _, field := range exported(args) {
			if nameIn(shape.args, field) == "" {
				return fmt.Errorf("%v has the field %s, which is not in Figure 2", args, field.Name)
			}
		}
	}
	return nil
}

// match requires one field of the correct type for each name.
func match(t reflect.Type, names []string) error {
	for _, name := range names {
		count := 0
		for _, field := range exported(t) {
			if nameIn(names, field) == name && fits(name, field.Type) {
				count++
			}
		}
		if count != 1 {
			return fmt.Errorf("%v has no field that matches %s in Figure 2", t, name)
		}
	}
	return nil
}

func fits(name string, t reflect.Type) bool {
	switch name {
	case "vote_granted", "success":
		return t.Kind() == reflect.Bool
	case "entries":
		return t.Kind() == reflect.Slice && match(t.Elem(), entry) == nil
	}
	return reflect.Int <= t.Kind() && t.Kind() <= reflect.Uint64
}

// entry lists the fields that the checks need from a log entry, besides its command.
var entry = []string{"term"}

// nameIn returns the name that matches a field, ignoring case and underscores.
func nameIn(names []string, field reflect.StructField) string {
	plain := strings.NewReplacer("_", "", "commitindex", "commit")
	own := plain.Replace(strings.ToLower(field.Name))
	for _, name := range names {
		if own == plain.Replace(name) {
			return name
		}
	}
	return ""
}

// exported returns the struct fields that gob encodes.
func exported(t reflect.Type) (fields []reflect.StructField) {
	for t.Kind() == reflect.Ptr {
		t = t.Elem()
	}
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if t.Field(i).IsExported() {
			fields = append(fields, t.Field(i))
		}
	}
	return fields
}
