package rival

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/ringlimit/ringlimit/bench/internal/luabucket"
)

// redisServer is one redis-server without persistence, on loopback TCP as everyone
// else is, and a client.
type redisServer struct {
	limit  Limit
	pool   int
	client *redis.Client
	script *redis.Script
	args   []any
}

func (e *Env) startRedis(ctx context.Context) (address string, err error) {
	if e.Redis == "" {
		return "", errors.New("redis-server is not installed")
	}
	_, address, err = e.bed().StartRedis(ctx, e.Redis)
	return address, err
}

func (r *redisServer) Start(ctx context.Context, env *Env) error {
	address, err := env.startRedis(ctx)
	if err != nil {
		return err
	}
	r.client = redis.NewClient(&redis.Options{
		Addr: address, PoolSize: r.pool, MinIdleConns: r.pool, PoolTimeout: timeout,
		ReadTimeout: timeout, WriteTimeout: timeout, DisableIdentity: true,
	})
	r.script = redis.NewScript(luabucket.Script)
	window, refill := luabucket.Args(r.limit.Count, r.limit.Window)
	r.args = []any{window, refill}
	return r.script.Load(ctx, r.client).Err()
}

func (r *redisServer) Stop() { _ = r.client.Close() }

// admits reads the script's answer.
func admits(cmd *redis.Cmd) (bool, error) {
	values, err := cmd.Int64Slice()
	if err != nil {
		return false, err
	}
	if len(values) != 3 {
		return false, fmt.Errorf("the script answered %v", values)
	}
	return values[0] == 1, nil
}

// redisSingle sends one EVALSHA a check, as most that use it do.
type redisSingle struct{ redisServer }

func (r *redisSingle) Caller(int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		return admits(r.client.EvalSha(ctx, r.script.Hash(), []string{key}, r.args...))
	}
}

// redisPipelined gathers the callers' checks into pipelines in the same natural way
// that ringlimit gathers frames: what arrives while two pipelines are unanswered
// shares the next.
type redisPipelined struct {
	redisServer
	mu         sync.Mutex
	open       []*question
	leading    bool
	unanswered int
}

type question struct {
	key     string
	allowed bool
	err     error
	done    chan struct{}
}

// unansweredPipelines and pipelineChecks are those of ringlimit's frames.
const (
	unansweredPipelines = 2
	pipelineChecks      = 512
)

func (r *redisPipelined) Caller(int) Ask {
	q := &question{done: make(chan struct{}, 1)}
	return func(_ context.Context, key string) (bool, error) {
		q.key, q.err = key, nil
		r.mu.Lock()
		r.open = append(r.open, q)
		leads := r.claim()
		r.mu.Unlock()
		if leads {
			go r.lead() // the caller waits like the others: another may lead after it
		}
		<-q.done
		return q.allowed, q.err
	}
}

// claim makes the caller the leader, if one is wanted. r.mu is held.
func (r *redisPipelined) claim() bool {
	if r.leading || r.unanswered == unansweredPipelines || len(r.open) == 0 {
		return false
	}
	r.leading = true
	return true
}

// lead sends what is open until nothing is.
func (r *redisPipelined) lead() {
	for leads := true; leads; {
		runtime.Gosched()
		r.mu.Lock()
		n := min(len(r.open), pipelineChecks)
		batch := append([]*question(nil), r.open[:n]...)
		r.open = append(r.open[:0], r.open[n:]...)
		r.leading = false
		r.unanswered++
		if r.claim() {
			go r.lead()
		}
		r.mu.Unlock()
		r.send(batch)
		r.mu.Lock()
		r.unanswered--
		leads = r.claim()
		r.mu.Unlock()
	}
}

func (r *redisPipelined) send(batch []*question) {
	cmds := make([]*redis.Cmd, len(batch))
	// The commands have their own errors.
	_, _ = r.client.Pipelined(context.Background(), func(p redis.Pipeliner) error {
		for i, q := range batch {
			cmds[i] = p.EvalSha(context.Background(), r.script.Hash(), []string{q.key}, r.args...)
		}
		return nil
	})
	for i, q := range batch {
		q.allowed, q.err = admits(cmds[i])
		q.done <- struct{}{}
	}
}
