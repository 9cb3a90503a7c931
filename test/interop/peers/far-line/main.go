// Long lines for IP packets, on systems without netem. Each pair of arguments names two new TUN devices,
// between which every packet is delayed, and some are lost. A line can also have a rate, with a queue before it.
// Prints "ready" when the devices exist.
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
	burst = flag.Float64("burst", 1, "mean number of packets that are lost in a row")
	rate  = flag.Float64("kbits", 0, "kbit/s in each direction; 0 is as fast as the machine")
	queue = flag.Duration("queue", time.Second, "longest wait for that rate; a packet that would wait longer is dropped")
	seed  = flag.Int64("seed", 1, "chooses the packets that are lost")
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

func carry(from, to *os.File, random *rand.Rand) {
	inFlight := make(chan packet, packetsInFlightMax)
	go func() {
		for next := range inFlight {
			time.Sleep(time.Until(next.due))
			// A device that is not up yet loses the packet, as a real line would.
			_, _ = to.Write(next.bytes)
		}
	}()
	isLost, freeAt := false, time.Now()
	for {
		bytes := make([]byte, packetBytesMax)
		size, err := from.Read(bytes)
		if err != nil {
			log.Fatal(err)
		}
		isLost = isLost && random.Float64() >= 1 / *burst || random.Float64() < *loss / *burst
		now := time.Now()
		if isLost || freeAt.Sub(now) > *queue {
			continue
		}
		if freeAt.Before(now) {
			freeAt = now
		}
		if *rate > 0 {
			freeAt = freeAt.Add(time.Duration(float64(8*size) / *rate * float64(time.Millisecond)))
		}
		inFlight <- packet{freeAt.Add(*delay), bytes[:size]}
	}
}

func main() {
	flag.Parse()
	for at := 0; at+1 < flag.NArg(); at += 2 {
		near, far := createDevice(flag.Arg(at)), createDevice(flag.Arg(at+1))
		go carry(near, far, rand.New(rand.NewSource(*seed<<8+int64(at))))
		go carry(far, near, rand.New(rand.NewSource(*seed<<8+int64(at+1))))
	}
	fmt.Println("ready")
	select {}
}
