// An echo node with a goroutine per request. The third one has the fault in the argument.
package main

import (
	"encoding/json"
	"os"
	"sync"
)

var lock sync.Mutex

func handle(src string, body map[string]any, fault string) {
	lock.Lock() // deadlock
	if body["msg_id"] != 3.0 {
		fault = ""
	}
	if fault == "deadlock" {
		return
	}
	if fault == "crash" {
		body = body["missing"].(map[string]any) // crash
	}
	for i := 0; fault == "loop"; i++ { // loop
	}
	body["type"], body["in_reply_to"] = body["type"].(string)+"_ok", body["msg_id"]
	json.NewEncoder(os.Stdout).Encode(map[string]any{"src": "n0", "dest": src, "body": body})
	lock.Unlock()
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var message map[string]any
		input.Decode(&message)
		go handle(message["src"].(string), message["body"].(map[string]any), os.Args[1])
	}
}
