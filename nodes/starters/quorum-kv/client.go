//go:build ignore

// The client of the store. The line above lets it share a directory with peer.go.
package main

import (
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

var client = &http.Client{Timeout: 10 * time.Second}

// call sends a request to a replica and returns the response body. It exits if the request fails.
func call(replica, method, key, value string) []byte {
	address := os.Getenv("PEER_"+replica+"_HOST") + ":" + os.Getenv("PEER_"+replica+"_PORT")
	request, err := http.NewRequest(method, "http://"+address+"/kv/"+key, strings.NewReader(value))
	if err != nil {
		log.Fatal(err)
	}
	response, err := client.Do(request)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		log.Fatal(err)
	}
	if response.StatusCode != http.StatusOK {
		log.Fatalf("%s %s on %s: %s: %s", method, key, replica, response.Status, body)
	}
	return body
}

func main() {
	call("PEER0", http.MethodPut, "k1", "alpha")
	call("PEER1", http.MethodPut, "k2", "beta")

	var result string
	for _, key := range []string{"k1", "k2"} {
		var entry struct{ Value string }
		if err := json.Unmarshal(call("PEER2", http.MethodGet, key, ""), &entry); err != nil {
			log.Fatal(err)
		}
		result += key + "=" + entry.Value + "\n"
	}
	if err := os.WriteFile("result.txt", []byte(result), 0o644); err != nil {
		log.Fatal(err)
	}
}
