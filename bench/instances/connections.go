package main

import (
	"fmt"

	"github.com/prometheus/procfs"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
)

// established is the state of an open connection in /proc/net/tcp.
const established = 1

// mostConnections returns the number of connections to the server that has the most.
func mostConnections() (most int, err error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	sockets, err := fs.NetTCP()
	if err != nil {
		return 0, err
	}
	// The kernel may list a socket twice if the table changes while it is read.
	inodes := map[string]map[uint64]bool{}
	for _, address := range servers.Addresses() {
		inodes[address] = map[uint64]bool{}
	}
	for _, s := range sockets {
		if toServer := inodes[fmt.Sprintf("%s:%d", s.RemAddr, s.RemPort)]; toServer != nil && s.St == established {
			toServer[s.Inode] = true
			most = max(most, len(toServer))
		}
	}
	return most, nil
}
