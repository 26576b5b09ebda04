package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/region"
	"github.com/ringlimit/ringlimit/internal/transport/listen"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Region is ringlimit.Region, which says what the fields are for.
type Region struct {
	Name         string
	Listen       string
	Certificates func() (own *tls.Certificate, authorities *x509.CertPool)
}

func (n *Node) newRegions() *region.Regions {
	return region.New(region.Config{
		Name:         n.cfg.Region.Name,
		Certificates: n.cfg.Region.Certificates,
		Dial:         n.cfg.Dial,
		Rules:        n.rules,
		Spread:       n.rulesSpread,
		Naming:       n.naming,
		Table:        n.table,
		Lend:         n.lenders.Lend,
		Reset: func(ctx context.Context, from string, counters []algorithm.Charge) error {
			return n.ResetForRegion(ctx, from, counters) // the view is made later
		},
		Replicate: func(c *owner.Call) { n.driver.Replicate(c) }, // the driver is made later
		Now:       n.clock.Now,
		Logger:    n.cfg.Logger,
	})
}

// openRegionPort opens the port for other regions, if this node has one.
func (n *Node) openRegionPort() error {
	if n.cfg.Region.Listen == "" {
		return nil
	}
	l, err := n.cfg.Listen("tcp", n.cfg.Region.Listen)
	if err != nil {
		return &ConfigError{"region-listen", err}
	}
	n.regionPort = listen.LogErrors(l, n.cfg.Logger)
	n.life.OnClose(func() error {
		n.regionPort.Close() // its server has closed it, unless it never served
		return nil
	})
	return nil
}

func (n *Node) serveRegions(ctx context.Context) {
	if n.regionPort == nil {
		return
	}
	if err := n.regions.Serve(ctx, n.regionPort); err != nil {
		n.cfg.Logger.Error("the region listener stopped", "error", err)
	}
}

// RegionAddr is where other regions connect to; empty: nowhere.
func (n *Node) RegionAddr() string {
	if n.regionPort == nil {
		return ""
	}
	return n.regionPort.Addr().String()
}

func (n *Node) rulesSpread() bool {
	digest := n.RulesSummary().Digest
	return !slices.ContainsFunc(n.others(), func(m membership.Member) bool { return m.Rules.Digest != digest })
}

// naming has all that the name of a counter depends on, beside the rules and the request. A region that lent under
// another name than its own clients are counted by would spend its part twice.
func (n *Node) naming() string {
	hash := ""
	if n.namer != nil {
		hash = n.namer.Hash("")
	}
	return fmt.Sprint(n.cfg.Names, n.cfg.IgnorePathCase, n.ipv6Prefix(), hash) + region.NamingSuffix
}
