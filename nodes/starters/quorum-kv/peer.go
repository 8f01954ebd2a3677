//go:build ignore

// A replica of the store. The line above lets it share a directory with client.go.
package main

import (
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
)

// Entry is the value of a key.
type Entry struct {
	Value string `json:"value"`
	// TODO: Add a version, so that a read can tell which of two values is newer.
}

var (
	peers = findPeers()

	mu      sync.Mutex // Guards entries, because each request runs in its own goroutine.
	entries = map[string]Entry{}
)

// findPeers returns the URLs of the other replicas, such as http://10.0.0.2:7001.
func findPeers() (urls []string) {
	for _, name := range []string{"PEER0", "PEER1", "PEER2"} {
		if host := os.Getenv("PEER_" + name + "_HOST"); host != "" {
			urls = append(urls, "http://"+host+":"+os.Getenv("PEER_"+name+"_PORT"))
		}
	}
	return urls
}

func readLocal(key string) (Entry, bool) {
	mu.Lock()
	defer mu.Unlock()
	entry, found := entries[key]
	return entry, found
}

func writeLocal(key string, entry Entry) {
	mu.Lock()
	defer mu.Unlock()
	entries[key] = entry
}

// put handles PUT /kv/KEY, whose body is the value.
func put(w http.ResponseWriter, key, value string) {
	// TODO: Also store the entry on one of the peers (W=2). Respond with 503 if none confirms it.
	writeLocal(key, Entry{Value: value})
	w.WriteHeader(http.StatusOK)
}

// get handles GET /kv/KEY.
func get(w http.ResponseWriter, key string) {
	// TODO: Also ask one of the peers (R=2), and return the newer entry. Respond with 503 if none
	// responds.
	entry, found := readLocal(key)
	if !found {
		http.Error(w, "no such key", http.StatusNotFound)
		return
	}
	json.NewEncoder(w).Encode(entry)
}

func serveClient(w http.ResponseWriter, r *http.Request) {
	key := strings.TrimPrefix(r.URL.Path, "/kv/")
	switch r.Method {
	case http.MethodGet:
		get(w, key)
	case http.MethodPut:
		value, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		put(w, key, string(value))
	default:
		http.Error(w, "expected GET or PUT", http.StatusMethodNotAllowed)
	}
}

func main() {
	log.Println("peers:", peers)
	http.HandleFunc("/kv/", serveClient)
	// TODO: Add handlers for the requests that replicas send to each other.
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT"), nil))
}
