package main

import (
	"fmt"
	"io"
	"net"
)

// A request has 100 bytes. The service repeats it, or answers "download" with bytes without end.
const (
	requestBytes = 100
	download     = 'd'
	blockBytes   = 64 << 10
)

func serve() {
	listener, err := net.Listen("tcp", *address)
	check(err)
	fmt.Println("ready")
	for {
		connection, err := listener.Accept()
		check(err)
		go answer(connection)
	}
}

// An error means that the caller has left. The caller reports it if that was not its plan.
func answer(connection net.Conn) {
	defer connection.Close()
	request := make([]byte, requestBytes)
	for {
		if _, err := io.ReadFull(connection, request); err != nil {
			return
		}
		if request[0] == download {
			break
		}
		if _, err := connection.Write(request); err != nil {
			return
		}
	}
	for block := make([]byte, blockBytes); ; {
		if _, err := connection.Write(block); err != nil {
			return
		}
	}
}
