// A service and its callers, as separate processes for separate hosts. The argument names the work.
// A caller prints its result as one line of JSON. Any failed call ends it with an error.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	address  = flag.String("address", "", "where the service listens, or what the caller dials")
	count    = flag.Int("count", 1, "number of calls, or of connections at a time")
	every    = flag.Duration("every", 0, "time between the starts of two calls; without it, each waits for the last")
	duration = flag.Duration("for", time.Second, "time of the measurement")
	lead     = flag.Duration("lead", 0, "further time that a load or a download runs before it is measured")
	cpuOf    = flag.String("cpu-of", "", "process IDs whose CPU time is measured, with commas")
)

const (
	answerLimit = 20 * time.Second
	// The time that a load runs before it is measured.
	loadLead = 150 * time.Millisecond
	// The time that a download runs before requests are sent beside it.
	downloadLead = 5 * time.Second
	requestEvery = 250 * time.Millisecond
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func report(result map[string]any) {
	check(json.NewEncoder(os.Stdout).Encode(result))
}

func msSince(began time.Time) float64 {
	return time.Since(began).Seconds() * 1000
}

func dial() net.Conn {
	connection, err := net.DialTimeout("tcp", *address, answerLimit)
	check(err)
	return connection
}

func send(connection net.Conn, kind byte) {
	request := make([]byte, requestBytes)
	request[0] = kind
	_, err := connection.Write(request)
	check(err)
}

func ask(connection net.Conn) {
	check(connection.SetDeadline(time.Now().Add(answerLimit)))
	send(connection, 0)
	_, err := io.ReadFull(connection, make([]byte, requestBytes))
	check(err)
}

// Returns the milliseconds until a new connection has its answer.
func call() float64 {
	began := time.Now()
	connection := dial()
	defer connection.Close()
	ask(connection)
	return msSince(began)
}

func timeCalls() {
	times := make([]float64, *count)
	var calls sync.WaitGroup
	for at := range times {
		calls.Add(1)
		go func(at int) {
			defer calls.Done()
			times[at] = call()
		}(at)
		if time.Sleep(*every); *every == 0 {
			calls.Wait()
		}
	}
	calls.Wait()
	report(map[string]any{"ms": times})
}

func callForever(done *atomic.Int64) {
	for {
		call()
		done.Add(1)
	}
}

func askForever(done *atomic.Int64) {
	for connection := dial(); ; done.Add(1) {
		ask(connection)
	}
}

func downloadForever(bytes *atomic.Int64) {
	connection := dial()
	send(connection, download)
	for block := make([]byte, 4*blockBytes); ; {
		size, err := connection.Read(block)
		check(err)
		bytes.Add(int64(size))
	}
}

func readCPUNs() (sum int64) {
	for _, pid := range strings.Split(*cpuOf, ",") {
		threads, err := filepath.Glob("/proc/" + pid + "/task/*/schedstat")
		check(err)
		for _, thread := range threads {
			var ns int64
			// A thread that has just ended adds nothing.
			if text, err := os.ReadFile(thread); err == nil {
				_, _ = fmt.Sscan(string(text), &ns)
			}
			sum += ns
		}
	}
	return sum
}

// Reads the CPU time here, so that it covers the same moments as the count even on a crowded machine.
func measureLoad(work func(done *atomic.Int64)) {
	var done atomic.Int64
	for started := 0; started < *count; started++ {
		go work(&done)
	}
	for began := time.Now(); done.Load() < int64(*count); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > answerLimit+*lead {
			log.Fatal("the load gets no answer")
		}
	}
	time.Sleep(loadLead + *lead)
	cpuNs, before, began := readCPUNs(), done.Load(), time.Now()
	time.Sleep(*duration)
	report(map[string]any{"count": done.Load() - before, "ms": msSince(began), "cpuNs": readCPUNs() - cpuNs})
}

// Times requests on an open connection. One without an answer counts with the time that it has waited.
func askBesideDownload() {
	connection := dial()
	ask(connection)
	var bytes atomic.Int64
	go downloadForever(&bytes)
	time.Sleep(downloadLead + *lead)
	before, began := bytes.Load(), time.Now()
	check(connection.SetDeadline(began.Add(*duration + answerLimit/2)))
	sent := make(chan time.Time, *duration/requestEvery)
	go func() {
		for left := cap(sent); left > 0; left-- {
			sent <- time.Now()
			send(connection, 0)
			time.Sleep(requestEvery)
		}
		close(sent)
	}()
	times, unanswered := []float64{}, 0
	for at := range sent {
		if _, err := io.ReadFull(connection, make([]byte, requestBytes)); errors.Is(err, os.ErrDeadlineExceeded) {
			unanswered++
		} else {
			check(err)
		}
		times = append(times, msSince(at))
	}
	report(map[string]any{"ms": times, "unanswered": unanswered, "kBs": float64(bytes.Load()-before) / msSince(began)})
}

// Keeps a connection open and silent, also without TCP's keepalive. After SIGUSR1 it must still answer.
func holdSession() {
	woken := make(chan os.Signal, 1)
	signal.Notify(woken, syscall.SIGUSR1)
	connection := dial()
	check(connection.(*net.TCPConn).SetKeepAlive(false))
	ask(connection)
	fmt.Println("ready")
	<-woken
	ask(connection)
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	work, isKnown := map[string]func(){
		"serve":           serve,
		"time-calls":      timeCalls,
		"calls":           func() { measureLoad(callForever) },
		"requests":        func() { measureLoad(askForever) },
		"download":        func() { measureLoad(downloadForever) },
		"beside-download": askBesideDownload,
		"session":         holdSession,
	}[flag.Arg(0)]
	if !isKnown {
		log.Fatalf("there is no work %q", flag.Arg(0))
	}
	work()
}
