// Forwards each request to the server "threads".
package main

import (
	"fmt"
	"io"
	"net/http"
	"time"
)

func main() {
	http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		response, err := http.Get("http://threads:8080/")
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprintf(w, "go %d ", time.Now().UnixNano())
		io.Copy(w, response.Body)
	}))
}
