package play

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/fault"
	"github.com/ringlimit/ringlimit/chaos/names"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// writeRules writes the scenario's further rule files.
func (st *stage) writeRules() (err error) {
	st.files = map[string]string{scenario.OwnRules: ""}
	for name, limits := range st.Rules {
		if st.files[name], err = st.cluster.WriteRules(name, st.rules(limits)); err != nil {
			return err
		}
	}
	return nil
}

// setup changes how a node is started from now on.
func (st *stage) setup(n *cluster.Node, s *scenario.Setup) error {
	data, err := st.data(s.Data)
	if err != nil {
		return err
	}
	n.Change(func(v *cluster.Variant) { st.change(v, s, data) })
	if err := st.copyCounters(n, s.CountersOf); err != nil {
		return err
	}
	if c := s.Certificate; c != nil {
		if err := n.TakeCertificate(c.Authority, c.For); err != nil {
			return err
		}
	}
	if len(s.Secrets) > 0 {
		return n.TakeSecrets(s.Secrets)
	}
	return nil
}

// copyCounters gives a node the counters of another's first data directory, and leaves it the rest.
func (st *stage) copyCounters(n *cluster.Node, whose string) error {
	if whose == "" {
		return nil
	}
	from, err := st.data(whose)
	if err != nil {
		return err
	}
	return n.TakeCounters(from)
}

func (st *stage) change(v *cluster.Variant, s *scenario.Setup, data string) {
	if s.Clock != nil {
		v.Binary, v.Env = st.Builds[scenario.ClockBuild], fmt.Sprintf("%s=%d", fault.ClockVariable, int(s.Clock.Seconds()))
	}
	if s.Serve != nil {
		v.Flags = s.Serve
	}
	if s.Rules != "" {
		v.Rules = st.files[s.Rules]
	}
	if s.Data != "" {
		v.Data = data
	}
	if s.Back != nil {
		v.Binary = st.program(*s.Back)
	}
}

// program is the one under test, or that which the nodes began with.
func (st *stage) program(back bool) string {
	if back {
		return st.Builds[st.From]
	}
	return ""
}

// data is the data directory that a Setup names; empty: the node's own.
func (st *stage) data(whose string) (string, error) {
	switch whose {
	case "", scenario.OwnData:
		return "", nil
	case scenario.NewData:
		return st.cluster.NewData()
	}
	n, err := st.node(whose)
	if err != nil {
		return "", err
	}
	return n.DataDir(), nil
}

// nameServer starts a name server for the nodes, in the place of one more node than there can be.
func (st *stage) nameServer(net cluster.Network) (*names.Server, string, error) {
	place, err := net.Place(scenario.MaxNodes)
	if err != nil {
		return nil, "", err
	}
	s, err := names.Listen(place.Host, st.answer(scenario.AllNames))
	return s, place.Host, err
}

func (st *stage) answer(n scenario.Names) names.Answer {
	return names.Answer{
		Fails:  n == scenario.FailingNames,
		Silent: n == scenario.SilentNames,
		Hosts: func() (all []netip.Addr) {
			for _, node := range st.cluster.Running() {
				if n == scenario.AllNames || n == scenario.ReadyNames && node.Ready() {
					all = append(all, node.Address())
				}
			}
			return all
		},
	}
}

// await waits until each of the nodes shows a text.
func (st *stage) await(ctx context.Context, a *scenario.Await) error {
	nodes, err := st.choose(ctx, a.Nodes)
	if err != nil {
		return err
	}
	return within(ctx, a.Within, func(ctx context.Context) error {
		return cluster.AwaitEach(ctx, nodes, func(n *cluster.Node) error {
			if text, err := n.Show(ctx, a.In); err != nil || !strings.Contains(text, a.Text) {
				return errors.Join(fmt.Errorf("%s does not show %q in %s, but %.300q", n.Name, a.Text, a.In, text), err)
			}
			return nil
		})
	})
}

// begin tells nodes to serve with those that are there. One that does not breaks a promise.
func (st *stage) begin(ctx context.Context, t scenario.Target) error {
	return st.forEach(ctx, t, func(n *cluster.Node) error {
		if err := n.Begin(ctx); err != nil {
			return stuck{err}
		}
		return nil
	})
}
