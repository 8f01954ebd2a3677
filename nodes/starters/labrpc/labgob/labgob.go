// Package labgob is encoding/gob under the names of the course.
package labgob

import "encoding/gob"

type (
	LabEncoder = gob.Encoder
	LabDecoder = gob.Decoder
)

var (
	NewEncoder   = gob.NewEncoder
	NewDecoder   = gob.NewDecoder
	Register     = gob.Register
	RegisterName = gob.RegisterName
)
