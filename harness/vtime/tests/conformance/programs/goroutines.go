// Handles each line of stdin in a new goroutine, as the Maelstrom library does, and then echoes it.
package main

import (
	"bufio"
	"fmt"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

func handle(command string) {
	switch command {
	case "sleep":
		time.Sleep(3 * time.Millisecond)
	case "tick":
		for ticks, i := time.Tick(10*time.Millisecond), 0; i < 100; i++ {
			<-ticks
		}
	case "collect":
		runtime.GC()
	case "yield":
		// With a second processor, the other goroutine runs only if this thread gives way.
		runtime.GOMAXPROCS(2)
		var done int32
		go atomic.StoreInt32(&done, 1)
		for atomic.LoadInt32(&done) == 0 {
			time.Now()
		}
	case "block":
		// The second goroutine runs only after the monitor has taken this thread's processor.
		var pipe [2]int
		syscall.Pipe(pipe[:])
		go syscall.Write(pipe[1], []byte{0})
		syscall.Read(pipe[0], []byte{0})
	case "spin":
		// The second goroutine runs only after the monitor has preempted this one.
		var done int32
		go atomic.StoreInt32(&done, 1)
		for atomic.LoadInt32(&done) == 0 {
			time.Now()
		}
	}
	fmt.Println(command)
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go handle(lines.Text())
	}
}
