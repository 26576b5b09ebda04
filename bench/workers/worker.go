package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

// work is the Go worker.
func work(setupJSON string) {
	var s setup
	must(json.Unmarshal([]byte(setupJSON), &s))
	must(os.Setenv("RINGLIMIT_SERVERS", s.Servers))
	ctx := context.Background()
	rl, err := limiter.Open(ctx, limiter.Namespace("bench"))
	must(err)
	group := s.declare(rl)
	announce(ready, 0)

	orders := json.NewDecoder(os.Stdin)
	for {
		var o order
		err := orders.Decode(&o)
		if err == io.EOF {
			return
		}
		must(err)
		go func() { must(o.carryOut(ctx, group, s.Key)) }()
	}
}

func (s setup) declare(rl *limiter.Limiter) *limiter.Group {
	estimate := limiter.Estimate(1000)
	if s.Slots == 0 {
		return rl.Group(rl.Policy("bucket", s.Tokens, time.Minute, estimate, limiter.Algorithm(limit.TokenBucket)))
	}
	return rl.Group(
		rl.Policy("slots", s.Slots, limiter.AtOnce),
		rl.Policy("tokens", s.Tokens, time.Minute, estimate),
		rl.Policy("requests", s.Requests, time.Minute, limiter.Algorithm(limit.LeakyBucket)),
	)
}

func (o order) carryOut(ctx context.Context, group *limiter.Group, key string) error {
	length := time.Duration(o.Millis) * time.Millisecond
	if o.IsPause {
		announce(started, o.ID)
		defer announce(ended, o.ID)
		return group.Pause(key, length)
	}
	hold, err := group.Acquire(ctx, key, o.Cost, limiter.Priority(o.Priority))
	if err != nil {
		return err
	}
	defer hold.Settle(o.Cost)
	announce(started, o.ID)
	defer announce(ended, o.ID)
	return timing.Sleep(ctx, length)
}

func announce(event string, id int) { fmt.Println(event, id, time.Now().UnixMilli()) }

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
