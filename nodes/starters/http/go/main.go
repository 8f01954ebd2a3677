// A server for {{workload}}. So far, it handles no request.
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
)

// respond sends a response with a JSON body.
func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		log.Print(err)
	}
}

func main() {
	// Add a handler here for each {{workload}} request. Each request has its own goroutine.
	// {{rpcs}}
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		text := "this node does not know " + r.Method + " " + r.URL.Path
		respond(w, http.StatusNotImplemented, map[string]string{"error": text})
	})
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT"), nil))
}
