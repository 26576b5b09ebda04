package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

const workerKey = "provider"

// work is the Go worker. It returns only if it fails.
func work(planJSON string) error {
	var p plan
	if err := json.Unmarshal([]byte(planJSON), &p); err != nil {
		return err
	}
	if err := os.Setenv("RINGLIMIT_SERVERS", p.Servers); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour) // as in the other languages
	defer cancel()
	rl, err := limiter.Open(ctx, limiter.Namespace("bench"))
	if err != nil {
		return err
	}
	policy := p.declare(rl)
	if _, err := policy.Peek(ctx, workerKey); err != nil { // connects
		return err
	}

	start := make(chan os.Signal, 1)
	signal.Notify(start, syscall.SIGHUP)
	fmt.Println("ready")
	<-start

	caller := makeCalls
	if p.Algorithm == "concurrency" {
		caller = runJob
	}
	failures := make(chan error)
	for range p.Callers {
		go func() {
			if err := caller(ctx, policy); err != nil {
				failures <- err
			}
		}()
	}
	if p.LargeCost > 0 {
		go func() { failures <- makeLargeCalls(ctx, policy, p.LargeCost) }()
	}
	return <-failures
}

func (p plan) declare(rl *limiter.Limiter) *limiter.Policy {
	switch p.Algorithm {
	case "leaky_bucket":
		return rl.Policy(p.Name, p.Limit, time.Second, limiter.Algorithm(limit.LeakyBucket))
	case "concurrency":
		return rl.Policy(p.Name, p.Limit, limiter.AtOnce)
	}
	return rl.Policy(p.Name, p.Limit, time.Second)
}

func announce(event string) { fmt.Println(event, time.Now().UnixMilli()) }

func makeCalls(ctx context.Context, policy *limiter.Policy) error {
	for {
		if err := policy.Wait(ctx, workerKey); err != nil {
			return err
		}
		announce(called)
	}
}

func makeLargeCalls(ctx context.Context, policy *limiter.Policy, cost int64) error {
	for {
		if err := wait.Sleep(ctx, time.Second+rand.N(time.Second)); err != nil {
			return err
		}
		announce(largeAsked)
		if err := policy.WaitN(ctx, workerKey, cost); err != nil {
			return err
		}
		announce(largeCalled)
	}
}

func runJob(ctx context.Context, policy *limiter.Policy) error {
	hold, err := policy.Acquire(ctx, workerKey)
	if err != nil {
		return err
	}
	defer hold.Settle(limit.AsHeld)
	announce(called)
	defer announce(finished)
	return wait.Sleep(ctx, time.Second)
}
