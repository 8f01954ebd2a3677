// Does the kind of work that the argument names, and prints how long it took.
package main

import (
	"fmt"
	"os"
	"time"
)

var sink []byte

func handovers() {
	const count = 1_000_000
	slot := make(chan int)
	go func() {
		for item := 0; item < count; item++ {
			slot <- item
		}
	}()
	for i := 0; i < count; i++ {
		<-slot
	}
}

func clock() {
	for i := 0; i < 2_000_000; i++ {
		time.Now()
	}
}

func loop() {
	events := make(chan int, 1)
	for i := 0; i < 500_000; i++ {
		events <- i
		timeout := time.NewTimer(time.Second)
		select {
		case <-events:
			timeout.Stop()
		case <-timeout.C:
		}
	}
}

func allocate(count, size int) {
	for i := 0; i < count; i++ {
		sink = make([]byte, size)
	}
}

func main() {
	kinds := map[string]func(){
		"handovers": handovers,
		"clock":     clock,
		"loop":      loop,
		"small":     func() { allocate(10_000_000, 64) },
		"large":     func() { allocate(100, 16<<20) },
	}
	start := time.Now()
	kinds[os.Args[1]]()
	fmt.Println(time.Since(start).Seconds())
}
