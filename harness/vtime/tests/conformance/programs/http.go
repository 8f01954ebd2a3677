// An HTTP server and its client. The first argument selects the role.
package main

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"time"
)

func describe(w http.ResponseWriter, r *http.Request) {
	count, _ := io.Copy(io.Discard, r.Body)
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	fmt.Fprintf(w, "%s sent %d bytes\n", host, count)
}

func post(url string, size int) {
	response, err := http.Post(url, "text/plain", bytes.NewReader(make([]byte, size)))
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	io.Copy(os.Stdout, response.Body)
}

func main() {
	log.SetOutput(os.Stdout)
	if os.Args[1] == "server" {
		log.Fatal(http.ListenAndServe(":80", http.HandlerFunc(describe)))
	}
	time.Sleep(100 * time.Millisecond)
	post("http://n1/", 5)
	post("http://n1/", 3000000)
	post("http://n1.ipv6/", 0)
}
