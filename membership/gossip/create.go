package gossip

import (
	"errors"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// create starts memberlist behind a gate. It opens the sockets, unless there is a transport.
func create(mc *memberlist.Config, d *delegate, patience func() time.Duration) (*memberlist.Memberlist, *gate, error) {
	mc.Logger = newLogger(d.refusals, patience)
	if mc.Transport == nil {
		sockets, err := listen(mc)
		if err != nil {
			return nil, nil, startError(err)
		}
		mc.Transport = sockets
	}
	g := newGate(mc.Transport, mc, d, patience)
	mc.Transport = g
	mc.Ping = &g.udp
	list, err := memberlist.Create(mc)
	if err != nil {
		return nil, nil, errors.Join(startError(err), g.Shutdown())
	}
	return list, g, nil
}

// listen opens the sockets. If any port will do, it takes one that is free for both TCP and UDP.
func listen(mc *memberlist.Config) (*sockets, error) {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		t, err := openSockets(net.ParseIP(mc.BindAddr), mc.BindPort, mc.Logger)
		switch {
		case err != nil && (mc.BindPort != 0 || attempt == attempts):
			return nil, err
		case err != nil:
			continue
		case mc.BindPort == 0:
			mc.BindPort = t.addr().Port
			mc.AdvertisePort = mc.BindPort
		}
		return t, nil
	}
}

// startError returns the system's error about the socket, without the layers that memberlist wraps
// around it.
func startError(err error) error {
	text := err.Error()
	if at := strings.LastIndex(text, "listen "); at >= 0 {
		text = text[at:]
	}
	return errors.New("gossip: " + text)
}
