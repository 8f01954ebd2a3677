// Package tester has the parts of the course's tester that Raft uses: Persister and annotations.
package tester

import "log"

// Annotate writes to the node's log.
func Annotate(tag, description, details string) { log.Println(tag, description, details) }

// AnnotateInfo writes to the node's log.
func AnnotateInfo(description, details string) { log.Println(description, details) }
