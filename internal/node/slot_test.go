package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// A composeService has containers that share a volume. Each container gets a new name and a new address.
type composeService struct {
	*platform
	t       *testing.T
	volume  string
	secret  string
	created int
	running []*Node
}

// up starts the containers, which must all serve within a few seconds.
func (s *composeService) up(scale int) {
	s.t.Helper()
	var configs []Config
	var listed []int
	for range scale {
		cfg := s.pod(s.t, s.created, "app")
		cfg.Rules = parseRules(s.t, handoverRules)
		cfg.DataDir = s.volume
		cfg.Secrets = [][]byte{[]byte(s.secret)}
		configs = append(configs, cfg)
		listed = append(listed, s.created)
		s.created++
	}
	s.list("app", listed)
	began := time.Now()
	s.running = startAll(s.t, configs...)
	if took := time.Since(began); took > 2*adoptEvery {
		s.t.Fatalf("%d containers took %v to start: %v", scale, took, s.running[0].Serving())
	}
	settle(s.t, s.running...)
}

func (s *composeService) down() { leaveAll(s.t, s.running...) }

func (s *composeService) crash() {
	time.Sleep(5 * time.Second) // until the usage is on disk
	for i := range s.running {
		s.kill(s.created - 1 - i)
	}
	for _, n := range s.running {
		_ = n.close(s.t.Context())
	}
}

// deploy uses up quotas, and then replaces all containers once for each further scale.
func deploy(t *testing.T, between func(*composeService), scales ...int) {
	t.Helper()
	bubble.Test(t, func(t *testing.T) {
		s := &composeService{platform: newPlatform(), t: t, volume: t.TempDir(), secret: "the first secret of the service"}
		defer func() { stop(t, s.running...) }()
		s.up(scales[0])
		useUp(t, s.running)
		if _, err := s.running[0].PutClient("vip", []byte(`{"tier":"default"}`), live.Precondition{}); err != nil {
			t.Fatal(err)
		}
		for _, scale := range scales[1:] {
			time.Sleep(2 * listPause)
			between(s)
			s.up(scale)
			expectUsedUp(t, s.running)
			if _, _, ok := s.running[0].Client("vip"); !ok {
				t.Errorf("with %d containers, a rule change is gone", scale)
			}
		}
	})
}

func TestADeployThatScalesDownKeepsTheCounters(t *testing.T) {
	t.Parallel()
	deploy(t, (*composeService).down, 3, 1)
}

func TestADeployWithANewSecretKeepsTheCounters(t *testing.T) {
	t.Parallel()
	changeSecret := func(s *composeService) {
		s.down()
		s.secret = "the second secret of the service"
	}
	deploy(t, changeSecret, 1, 2)
}

func TestASharedVolumeKeepsTheCountersAtAnyScale(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	deploy(t, (*composeService).down, 4, 2, 5, 5, 1, 3)
	deploy(t, (*composeService).crash, 4, 2, 5, 5, 1, 3)
}
