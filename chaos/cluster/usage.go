package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// Usage returns the usage of every counter in the cluster, including any usage above the limit. The result is indexed by
// the client or attribute value that a counter belongs to.
func (n *Node) Usage(ctx context.Context) (usage map[string]int64, err error) {
	err = n.get(ctx, adminPort, "/v1/usage/all", func(r *http.Response) error {
		usage, err = readUsage(r.Body)
		return err
	})
	return usage, err
}

// usageLine is a line of /v1/usage/all.
type usageLine struct {
	Counter *struct {
		Client string            `json:"client"`
		By     map[string]string `json:"by"`
		Used   int64             `json:"used"`
	} `json:"counter"`
	Done  bool   `json:"done"`
	Error string `json:"error"`
}

func readUsage(r io.Reader) (map[string]int64, error) {
	usage := map[string]int64{}
	lines := json.NewDecoder(r)
	for {
		var line usageLine
		if err := lines.Decode(&line); err != nil {
			return nil, fmt.Errorf("the list of counters is incomplete: %w", err)
		}
		switch {
		case line.Error != "":
			return nil, fmt.Errorf("the list of counters is incomplete: %s", line.Error)
		case line.Done:
			return usage, nil
		case line.Counter != nil:
			name := line.Counter.Client
			for _, value := range line.Counter.By {
				name += value
			}
			usage[name] += line.Counter.Used
		}
	}
}
