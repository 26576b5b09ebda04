package main

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
)

// These are columns of /proc/net/tcp, and the state of an open connection.
const (
	remoteColumn = 2
	stateColumn  = 3
	inodeColumn  = 9
	established  = "01"
)

// mostConnections returns the number of connections to the server that has the most.
func mostConnections() (most int, err error) {
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return 0, err
	}
	// The kernel may list a socket twice if the table changes while it is read.
	inodes := map[string]map[string]bool{}
	for _, address := range servers.Addresses() {
		server, err := netip.ParseAddrPort(address)
		if err != nil {
			return 0, err
		}
		inodes[kernelNotation(server)] = map[string]bool{}
	}
	for line := range strings.Lines(string(table)) {
		columns := strings.Fields(line)
		if toServer := inodes[columns[remoteColumn]]; toServer != nil && columns[stateColumn] == established {
			toServer[columns[inodeColumn]] = true
			most = max(most, len(toServer))
		}
	}
	return most, nil
}

// kernelNotation returns an IPv4 address and a port as /proc/net/tcp writes them, such as 0100007F:1E15.
func kernelNotation(address netip.AddrPort) string {
	return fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(address.Addr().AsSlice()), address.Port())
}
