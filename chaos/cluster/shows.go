package cluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// Show returns the text that the node has in a view. That of an HTTP response begins with its status.
func (n *Node) Show(ctx context.Context, in scenario.View) (string, error) {
	switch in {
	case scenario.InReady:
		return n.page(ctx, httpPort, "/readyz")
	case scenario.InMetrics:
		return n.page(ctx, adminPort, "/metrics")
	case scenario.InRules:
		return n.page(ctx, adminPort, "/v1/limits/default")
	}
	return n.Said()
}

func (n *Node) page(ctx context.Context, port, path string) (text string, err error) {
	err = n.send(ctx, http.MethodGet, port, path, nil, func(r *http.Response) error {
		body, err := io.ReadAll(io.LimitReader(r.Body, answerBytes))
		text = r.Status + "\n" + string(body)
		return err
	})
	return text, err
}

// Said is what the node's last process has printed.
func (n *Node) Said() (string, error) {
	log, err := os.ReadFile(n.Log())
	n.mu.Lock()
	defer n.mu.Unlock()
	return string(log[min(int(n.logged), len(log)):]), err
}

// logSize is how long the log is now.
func (n *Node) logSize() int64 {
	if info, err := os.Stat(n.Log()); err == nil {
		return info.Size()
	}
	return 0 // there is none yet
}

// Begin tells the node by the program's own command to serve with those that are there.
func (n *Node) Begin(ctx context.Context) error {
	command := append([]string{}, n.place.Through...)
	command = append(command, n.program(), "begin", "--admin", net.JoinHostPort(n.place.API, adminPort))
	if said, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: ringlimit begin: %w: %s", n.Name, err, said)
	}
	return nil
}
