package launch

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
)

// AnyPort is a loopback address whose port the system chooses.
const AnyPort = "127.0.0.1:0"

// FreeAddresses uses ports below the range from which the system chooses. A port from that range could go to
// a listener on [AnyPort], or to an outgoing connection, before the caller has opened it.
const (
	firstPort = 20000
	portCount = 12000
)

// FreeAddresses returns n different loopback addresses on which nothing listens.
func FreeAddresses(n int) (addresses []string, err error) {
	for range n {
		l, err := listenOnFreePort()
		if err != nil {
			return nil, err
		}
		defer l.Close() // only at the end, so that no port is chosen twice
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}

func listenOnFreePort() (l net.Listener, err error) {
	const attempts = 100
	for range attempts {
		port := firstPort + rand.IntN(portCount)
		l, err = net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
		if err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("cannot find a free port: %w", err)
}

// Port returns the port of an address.
func Port(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
