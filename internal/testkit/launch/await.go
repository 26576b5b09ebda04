package launch

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"time"
)

const (
	pollInterval = 20 * time.Millisecond
	patience     = time.Minute // for a process to become ready on a busy machine
)

// Await calls check until it succeeds. If ctx ends first, Await returns the last error of check.
func Await(ctx context.Context, check func(context.Context) error) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var last error
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // otherwise err may only say that ctx has ended
			last = err
		}
		select {
		case <-ctx.Done():
			return last
		case <-tick.C:
		}
	}
}

// Await calls check until it succeeds, the process ends, or a minute has passed. An error includes the end of the
// process's output.
func (p *Process) Await(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := Await(ctx, func(ctx context.Context) error {
		if p.Ended() {
			defer cancel() // the last check sees all of the output
		}
		return check(ctx)
	})
	if err == nil {
		return nil
	}
	state := "is not ready"
	if p.Ended() {
		state = fmt.Sprint("has ended with exit code ", p.ExitCode())
	}
	output := p.Stdout.String() + p.Stderr.String()
	output = strings.TrimSpace(output[max(0, len(output)-1000):])
	return fmt.Errorf("%s %s: %w\n%s", filepath.Base(p.cmd.Path), state, err, output)
}

// AwaitStatus waits until a GET request gets the given status.
func (p *Process) AwaitStatus(ctx context.Context, url string, status int) error {
	return p.Await(ctx, func(ctx context.Context) error {
		_, err := Get(ctx, url, status)
		return err
	})
}

// AwaitPort waits until a TCP address accepts connections.
func (p *Process) AwaitPort(ctx context.Context, address string) error {
	return p.Await(ctx, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Get returns the body of a response that has the given status. It leaves no connection open.
func Get(ctx context.Context, url string, status int) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != status {
		return "", fmt.Errorf("GET %s: got status %d, want %d", url, response.StatusCode, status)
	}
	body, err := io.ReadAll(response.Body)
	return string(body), err
}
