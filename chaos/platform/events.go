package platform

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// Scale starts or stops pods, all at once, so that the given number of replicas runs.
func (p *Platform) Scale(ctx context.Context, replicas int) error {
	pods := p.shuffled()
	if replicas >= len(pods) {
		return p.start(ctx, replicas-len(pods))
	}
	return p.stop(ctx, pods[replicas:])
}

// Rollout replaces all pods in batches, whose size is surge percent of the replicas. As soon as the new pods of a
// batch are ready, as many old pods get SIGTERM. The next batch starts when those pods are gone.
func (p *Platform) Rollout(ctx context.Context, surge int) error {
	old := p.shuffled()
	for batch := range slices.Chunk(old, batchSize(len(old), surge)) {
		if err := p.start(ctx, len(batch)); err != nil {
			return err
		}
		if err := p.stop(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// batchSize rounds up, as Kubernetes does.
func batchSize(replicas, surge int) int { return max(1, (replicas*surge+99)/100) }

// How a bad release behaves; see chaos/service.
const (
	crashFlag    = "--crash-after=3s"
	crashMessage = "crashing on purpose"
	restartDelay = 5 * time.Second
)

// CrashingRelease starts pods that crash shortly after limiter.Open, and never become ready. They restart with the
// same names and addresses until each has crashed the given number of times. Then the release is rolled back.
func (p *Platform) CrashingRelease(ctx context.Context, count, crashes int) error {
	pods, err := p.create(count, cluster.Variant{Refused: true, Flags: []string{crashFlag}})
	if err != nil {
		return err
	}
	for range crashes {
		if err := p.Cluster.Start(0, nodes(pods)...); err != nil {
			return err
		}
		if err := cluster.AwaitRefused(ctx, crashMessage, nodes(pods)...); err != nil {
			return err
		}
		if err := timing.Sleep(ctx, restartDelay); err != nil {
			return err
		}
	}
	return p.stop(ctx, pods)
}

// Vanish makes pods disappear with their machine. They send no last packet, and they stay in DNS for the rest of the
// run, because platforms take minutes to give up a machine.
func (p *Platform) Vanish(count int) error {
	pods := p.shuffled()
	if count > len(pods) {
		return errors.New("fewer pods are running")
	}
	for _, pod := range pods[:count] {
		if err := pod.network.Unplug(); err != nil {
			return err
		}
		if err := pod.Kill(nil); err != nil {
			return err
		}
		p.setState(pod, vanished)
	}
	return nil
}

// shuffled returns the running pods in random order, because platforms differ in which pods they stop first.
func (p *Platform) shuffled() []*pod {
	pods := slices.DeleteFunc(slices.Clone(p.pods), func(pod *pod) bool { return pod.state != running })
	p.Rand.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
	return pods
}
