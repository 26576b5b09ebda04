package netns

import (
	"errors"
	"net"
)

// gateway is the address of the bridge itself. It has the pods' name server, and forwards nothing.
const gateway = "10.77.0.254"

// ListenDNS opens the UDP port of a name server that all namespaces reach, and returns it with its IP address.
// Call it once, before Pod.
func (n *Net) ListenDNS() (conn net.PacketConn, host string, err error) {
	b, ok := n.fabric.(bridge)
	if !ok {
		return nil, "", errors.New("a network with a switch cannot have a name server")
	}
	// Without a MAC address of its own, a bridge takes the lowest of its ports, which changes as pods start.
	const script = "link set hub address 02:00:00:00:00:fe\naddress add " + gateway + "/24 dev hub\n"
	if err := b.hub.Run(script, "ip", "-batch", "-"); err != nil {
		return nil, "", err
	}
	err = b.hub.inside(func() error {
		conn, err = net.ListenPacket("udp", net.JoinHostPort(gateway, "53"))
		return err
	})
	return conn, gateway, err
}

// A Pod is the network of one pod on a container platform.
type Pod struct {
	namespace namespace
	sidecar   *sidecar // nil if the pod has none
}

// Pod gives the namespace of node i a default route, and optionally a sidecar. The caller must close the Pod.
func (n *Net) Pod(i int, withSidecar bool) (*Pod, error) {
	p := &Pod{namespace: n.namespaces[i]}
	err := p.namespace.Run("", "ip", "route", "add", "default", "via", gateway)
	if err == nil && withSidecar {
		p.sidecar, err = startSidecar(p.namespace, address(i))
	}
	return p, err
}

// dropAll still lets ARP through. Otherwise the other pods would soon get "no route to host", which they do not get
// from a pod on a dead machine.
const dropAll = `table ip unplugged {
 chain input { type filter hook input priority 0; iifname eth0 drop; }
 chain output { type filter hook postrouting priority 0; oifname eth0 drop; }
}
`

// Unplug silently drops all packets from and to the pod, from now on.
func (p *Pod) Unplug() error { return p.namespace.Run(dropAll, "nft", "-f", "-") }

// Close stops the pod's sidecar, if it has one.
func (p *Pod) Close() {
	if p.sidecar != nil {
		p.sidecar.close()
	}
}
