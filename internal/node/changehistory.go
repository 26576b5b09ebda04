package node

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/membership"
)

// maxSentHistory keeps a history within the size of a request that a peer accepts.
const maxSentHistory = 1 << 20

// openHistory makes the history of changes, with the items in the data directory.
func (n *Node) openHistory() {
	n.history = history.NewLog(n.cfg.Names == rules.HashedNames)
	n.history.SetHiding(n.hiding)
	n.historyKeeper = history.NewKeeper(history.KeeperConfig{
		Log:       n.history,
		Dir:       n.cfg.DataDir,
		Following: n.tenancy.follows.Load,
		Others:    n.others,
		Exchange:  n.exchangeHistory,
		Logger:    n.cfg.Logger,
	})
	n.historyKeeper.Load()
}

func (n *Node) noteReset(reset history.Item) {
	reset.Time = time.Now()
	reset.Node = n.Name()
	n.history.Add(reset)
}

// exchangeHistory gives a member as many of the newest items as fit into a request, and returns the member's items.
func (n *Node) exchangeHistory(ctx context.Context, with membership.Member, items []history.Item) ([]history.Item, error) {
	sent, err := json.Marshal(items)
	for err == nil && len(sent) > maxSentHistory {
		items = items[:len(items)/2]
		sent, err = json.Marshal(items)
	}
	if err != nil {
		return nil, err
	}
	received, err := n.pool.ExchangeHistory(ctx, with, sent)
	if err != nil {
		return nil, err
	}
	report, err := parseReport(received)
	if err != nil {
		return nil, err
	}
	return report.Items(), nil
}

// mergeHistory takes the history that a member has sent.
func (n *Node) mergeHistory(received []byte) error {
	var items []history.Item
	if err := json.Unmarshal(received, &items); err != nil {
		return err
	}
	n.history.Merge(items)
	return nil
}
