// Long lines for IP packets, on systems without netem. Each pair of arguments names two new TUN devices,
// between which every packet is delayed, and some are lost. Prints "ready" when the devices exist.
package main

import (
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"syscall"
	"time"
	"unsafe"
)

var (
	delay = flag.Duration("delay", 0, "time of a packet in each direction")
	loss  = flag.Float64("loss", 0, "share of the packets that are lost in each direction")
)

const (
	packetBytesMax     = 1500
	packetsInFlightMax = 8192
)

type packet struct {
	due   time.Time
	bytes []byte
}

func createDevice(name string) *os.File {
	descriptor, err := syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK, 0)
	if err != nil {
		log.Fatalf("open /dev/net/tun: %v", err)
	}
	var request struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}
	copy(request.name[:], name)
	request.flags = syscall.IFF_TUN | syscall.IFF_NO_PI
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		log.Fatalf("create %s: %v", name, errno)
	}
	return os.NewFile(uintptr(descriptor), name)
}

func carry(from, to *os.File) {
	inFlight := make(chan packet, packetsInFlightMax)
	go func() {
		for next := range inFlight {
			time.Sleep(time.Until(next.due))
			// A device that is not up yet loses the packet, as a real line would.
			_, _ = to.Write(next.bytes)
		}
	}()
	for {
		bytes := make([]byte, packetBytesMax)
		size, err := from.Read(bytes)
		if err != nil {
			log.Fatal(err)
		}
		if rand.Float64() >= *loss {
			inFlight <- packet{time.Now().Add(*delay), bytes[:size]}
		}
	}
}

func main() {
	flag.Parse()
	for at := 0; at+1 < flag.NArg(); at += 2 {
		near, far := createDevice(flag.Arg(at)), createDevice(flag.Arg(at+1))
		go carry(near, far)
		go carry(far, near)
	}
	fmt.Println("ready")
	select {}
}
