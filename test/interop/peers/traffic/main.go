// Both ends of connections through a proxy: the service at -listen, and its clients, which dial -to.
// Prints "measuring", then {"count":N,"seconds":S}. Any failed connection ends it with an error.
package main

import (
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"sync/atomic"
	"time"
)

var (
	listen      = flag.String("listen", "", "address of the service")
	to          = flag.String("to", "", "address that the clients dial")
	helloHex    = flag.String("hello", "", "first bytes of each connection, in hex")
	work        = flag.String("work", "bytes", "bytes, trips, dials, or hold")
	connections = flag.Int("connections", 1, "connections at a time")
	duration    = flag.Duration("for", time.Second, "time of the measurement")

	hello []byte
	count atomic.Int64
)

const blockBytes = 256 << 10

// What the service does with a connection, after it has answered this byte.
const (
	sink = 's'
	echo = 'e'
	once = 'o'
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func serve(conn net.Conn) {
	defer conn.Close()
	head := make([]byte, len(hello)+1)
	if _, err := io.ReadFull(conn, head); err != nil {
		return
	}
	kind := head[len(hello)]
	conn.Write([]byte{kind})
	switch kind {
	case sink:
		block := make([]byte, blockBytes)
		for {
			n, err := conn.Read(block)
			if count.Add(int64(n)); err != nil {
				return
			}
		}
	case echo:
		for {
			n, err := conn.Read(head[:1])
			if err != nil {
				return
			}
			conn.Write(head[:n])
		}
	}
}

// Returns when the service has answered.
func dial(kind byte) net.Conn {
	conn, err := net.Dial("tcp", *to)
	must(err)
	_, err = conn.Write(append(hello[:len(hello):len(hello)], kind))
	must(err)
	_, err = io.ReadFull(conn, make([]byte, 1))
	must(err)
	return conn
}

// Connects, and returns one step of a client.
func client() func() {
	switch *work {
	case "bytes":
		conn, block := dial(sink), make([]byte, blockBytes)
		return func() {
			_, err := conn.Write(block)
			must(err)
		}
	case "trips":
		conn, one := dial(echo), make([]byte, 1)
		return func() {
			conn.Write(one)
			_, err := conn.Read(one)
			must(err)
			count.Add(1)
		}
	case "dials":
		return func() {
			conn := dial(once)
			conn.Read(make([]byte, 1))
			conn.Close()
			count.Add(1)
		}
	}
	conn := dial(echo)
	count.Add(1)
	return func() {
		_, err := conn.Read(make([]byte, 1))
		must(err)
	}
}

func main() {
	flag.Parse()
	var err error
	hello, err = hex.DecodeString(*helloHex)
	must(err)
	listener, err := net.Listen("tcp", *listen)
	must(err)
	go func() {
		for {
			conn, err := listener.Accept()
			must(err)
			go serve(conn)
		}
	}()
	steps := make([]func(), *connections)
	for n := range steps {
		steps[n] = client()
	}
	for _, step := range steps {
		go func(step func()) {
			for {
				step()
			}
		}(step)
	}
	time.Sleep(*duration / 5)
	fmt.Println("measuring")
	began, before := time.Now(), count.Load()
	time.Sleep(*duration)
	fmt.Printf("{\"count\":%d,\"seconds\":%f}\n", count.Load()-before, time.Since(began).Seconds())
	// The caller reads the usage of the proxies, and then ends this process.
	time.Sleep(time.Minute)
}
