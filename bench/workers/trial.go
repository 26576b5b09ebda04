package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A trial is one scenario on one side. Its key keeps it apart from the other trials.
type trial struct {
	side     side
	scenario scenario

	counter   requestCounter
	processes []*process // one for each role

	result  *result
	failure error
}

func (t *trial) isPossible() bool {
	return !t.scenario.needsRinglimit || t.side.protocol != redisProtocol
}

// prepare starts the workers, and waits until they are ready.
func (t *trial) prepare(ctx context.Context, stores *stores, command launch.Command) error {
	if !t.isPossible() {
		return nil
	}
	addresses, err := stores.addresses(ctx, t.side.protocol, t.scenario.hasHandoffs)
	if err != nil {
		return err
	}
	if t.scenario.countsRequests && t.side.protocol != redisProtocol {
		addresses = t.counter.standBefore(addresses, t.side.protocol)
	}
	s := setup{
		Servers:  strings.Join(addresses, ","),
		Key:      t.side.name + "-" + t.scenario.name,
		Slots:    t.scenario.slots,
		Tokens:   tokensPerWindow,
		Requests: requestsPerWindow,
	}
	for range t.scenario.roles {
		p, err := startProcess(command, s)
		if err != nil {
			return err
		}
		t.processes = append(t.processes, p)
	}
	for _, p := range t.processes {
		select {
		case <-p.isReady:
		case <-p.isGone:
			return p.exitError()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// run sets the result, or the failure.
func (t *trial) run(ctx context.Context, length time.Duration) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	var running sync.WaitGroup
	for i, p := range t.processes {
		running.Go(func() { t.scenario.roles[i](ctx, p) })
	}
	running.Wait()

	for _, p := range t.processes {
		select {
		case <-p.isGone:
			if !p.isVictim {
				t.failure = p.exitError()
			}
		default:
		}
	}
	t.close() // all events have been read afterwards
	t.result = &result{length: length, slots: t.scenario.slots, requests: int(t.counter.count.Load())}
	for i, p := range t.processes {
		t.result.add(i, p, start)
	}
}

func (t *trial) close() {
	for _, p := range t.processes {
		p.kill()
	}
	t.counter.close()
}

func (t *trial) cell(f figure) string {
	switch {
	case !t.isPossible():
		return "n/a"
	case t.failure != nil:
		return "failed"
	}
	return f.of(t.result)
}

// describe adds the trial's name to an error that is not nil.
func (t *trial) describe(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("side %s, scenario %s: %w", t.side.name, t.scenario.name, err)
}
