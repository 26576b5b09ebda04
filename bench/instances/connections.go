package main

import (
	"net"
	"strconv"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
)

// mostConnections returns the number of connections to the server that has the most.
func mostConnections() (most int, err error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	sockets, err := proc.NetTCP() //nolint:staticcheck // netlink is faster, but needs another module
	if err != nil {
		return 0, err
	}
	for _, server := range servers.Addresses() {
		inodes := map[uint64]bool{} // the kernel may list a socket twice if the table changes while it is read
		for _, socket := range sockets {
			remote := net.JoinHostPort(socket.RemAddr.String(), strconv.FormatUint(socket.RemPort, 10))
			if remote == server && socket.St == unix.BPF_TCP_ESTABLISHED {
				inodes[socket.Inode] = true
			}
		}
		most = max(most, len(inodes))
	}
	return most, nil
}
