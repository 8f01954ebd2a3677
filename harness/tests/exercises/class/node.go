package main

import (
	"encoding/json"
	"fmt"
	"os"
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func main() {
	var got message
	input := json.NewDecoder(os.Stdin)
	for count := 0; input.Decode(&got) == nil; count++ {
		answer := map[string]any{"type": fmt.Sprint(got.Body["type"], "_ok"), "in_reply_to": got.Body["msg_id"]}
		answer["id"] = fmt.Sprint(got.Dest, "-", count)
		json.NewEncoder(os.Stdout).Encode(message{got.Dest, got.Src, answer})
	}
}
