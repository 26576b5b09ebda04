package envoy

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/examples/internal/suite"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

var real = flag.Bool("real", false, "run the envoy that is on the PATH")

var tests suite.Suite

func TestMain(m *testing.M) { os.Exit(tests.Run(m)) }

// site is Envoy and three replicas, on loopback addresses of their own.
type site struct {
	*testing.T
	dir, network, program string
	group                 launch.Group
	replicas              map[int]*launch.Process // by the last number of their address
	client                *http.Client
	env                   []string // overrides the replicas' environment variables
}

// start gives Envoy so long for each call. With its default of 20 ms a busy machine fails calls by itself.
func start(t *testing.T, timeout string) *site { return startWith(t, "envoy.yaml", timeout) }

func startWith(t *testing.T, file, timeout string) *site {
	s := newSite(t)
	s.env = []string{"RINGLIMIT_DEADLINE=900ms", "RINGLIMIT_ENVOY_DEADLINE=900ms"} // so that a busy machine counts exactly
	s.startEnvoy(file, "timeout: 60s ", "timeout: "+timeout+" ")
	for n := 2; n <= 4; n++ {
		s.startReplica(n)
	}
	return s
}

func newSite(t *testing.T) *site {
	if !*real {
		t.Skip("needs -real")
	}
	s := &site{
		T: t, dir: t.TempDir(), network: fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(256)), replicas: map[int]*launch.Process{},
		client: &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: callers}},
	}
	t.Cleanup(s.group.Kill)
	var err error
	s.program, err = tests.Binary("ratelimit")
	s.must(err)
	return s
}

// startEnvoy runs Envoy with a file in which each old text is replaced with the new text that follows it.
func (s *site) startEnvoy(file string, oldAndNew ...string) {
	config, err := os.ReadFile(file)
	s.must(err)
	text := strings.NewReplacer(oldAndNew...).Replace(string(config))
	text = strings.ReplaceAll(text, "127.0.0.", s.network)
	_, err = s.group.Start(filepath.Join(s.dir, "envoy.log"), "envoy", "--disable-hot-restart", "--concurrency", "1", "--config-yaml", text)
	s.must(err)
}

func (s *site) signal(sig syscall.Signal) {
	for _, p := range s.replicas {
		s.must(p.Signal(sig))
	}
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// startReplica returns when Envoy's health check has found it.
func (s *site) startReplica(n int) {
	host := fmt.Sprint(s.network, n)
	join := fmt.Sprintf("RINGLIMIT_JOIN=%[1]s2,%[1]s3,%[1]s4", s.network)
	env := append(launch.ServiceEnv(".", host), join, "RINGLIMIT_SHUTDOWN_DELAY=2s")
	var err error
	s.replicas[n], err = s.group.Start(filepath.Join(s.dir, "replicas.log"), "env", slices.Concat(env, s.env, []string{s.program})...)
	s.must(err)
	s.await("1:9901/clusters", "ratelimit::"+host+":8081::health_flags::healthy")
}

// get returns the whole response as text, in small letters. at begins with the last number of an address.
func (s *site) get(at string, headers ...string) string {
	r, _ := http.NewRequest(http.MethodGet, "http://"+s.network+at, nil)
	for h := range slices.Chunk(headers, 2) {
		r.Header.Set(h[0], h[1])
	}
	resp, err := s.client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	head, _ := httputil.DumpResponse(resp, false)
	body, _ := io.ReadAll(resp.Body)
	return strings.ToLower(string(head) + string(body))
}

func (s *site) await(at, text string, headers ...string) {
	s.Helper()
	for began := time.Now(); !strings.Contains(s.get(at, headers...), text); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 30*time.Second {
			envoy, _ := os.ReadFile(filepath.Join(s.dir, "envoy.log"))
			replicas, _ := os.ReadFile(filepath.Join(s.dir, "replicas.log"))
			s.Fatalf("%s does not show %s\n%s\n%s", at, text, envoy[max(0, len(envoy)-1500):], replicas)
		}
	}
}

// expect wants each text in a response, or not if it begins with !.
func (s *site) expect(response string, texts ...string) {
	s.Helper()
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(response, text) == absent {
			s.Errorf("want %q: %v\n%s", text, !absent, response)
		}
	}
}

func number(text, name string) (n int) {
	_, rest, _ := strings.Cut(text, name+": ")
	_, _ = fmt.Sscan(rest, &n) // Envoy leaves out what is 0
	return n
}

func (s *site) stat(name string) int {
	return number(s.get("1:9901/stats?filter=ratelimit"), "cluster.backend.ratelimit."+name)
}

const ok, refused = "http/1.1 200", "http/1.1 429"

func TestWhatClientsSee(t *testing.T) {
	t.Parallel()
	s := start(t, "1s")
	if left := 60 - time.Now().Second(); left < 8 { // all of it is to fall into one window
		time.Sleep(time.Duration(left) * time.Second)
	}
	s.expect(s.get("1:10000/free"), ok, "!x-ratelimit")
	s.expect(s.get("1:10000/user"), ok, "!x-ratelimit")
	if n := s.stat("ok"); n != 0 {
		t.Errorf("%d calls without a descriptor", n)
	}
	s.expect(s.get("1:10000/user", "X-User", "root"), ok, "!x-ratelimit")
	for i := range 3 {
		s.expect(s.get("1:10000/login"), ok, fmt.Sprint("x-ratelimit-remaining: ", 2-i))
	}
	over := s.get("1:10000/login")
	s.expect(over, refused, "x-envoy-ratelimited: true", `x-ratelimit-limit: 3, 3;w=60;name="logins", 1000;w=3600;name="per-address"`,
		fmt.Sprintf("retry-after: %d\r", number(over, "x-ratelimit-reset")))
	s.expect(s.get("1:10000/login", "Content-Type", "application/grpc"), ok, "grpc-status: 8")
	s.expect(s.get("1:10001/login", "Content-Type", "application/grpc"), ok, "grpc-status: 14")
	for _, want := range []string{ok, ok, refused} {
		s.expect(s.get("1:10000/own-limit"), want)
	}
	for _, want := range []string{ok, ok, ok, refused} {
		s.expect(s.get("1:10000/tokens"), want)
		time.Sleep(300 * time.Millisecond) // Envoy reports the cost after its answer
	}
	for _, user := range []string{strings.Repeat("long", 10_000), "caf\xe9"} { // no header makes a call fail, and so pass
		for _, want := range []string{ok, ok, ok, ok, ok, refused} {
			s.expect(s.get("1:10000/user", "X-User", user), want)
		}
	}
}

func TestWithoutAnswers(t *testing.T) {
	s := start(t, "0.020s")
	s.signal(syscall.SIGSTOP)
	time.Sleep(20 * time.Millisecond)
	s.expect(s.get("1:10000/login"), ok, "!x-ratelimit")
	time.AfterFunc(50*time.Millisecond, func() { s.signal(syscall.SIGCONT) })
	s.expect(s.get("1:10001/login"), ok) // it waits for 250 ms
	s.signal(syscall.SIGKILL)
	s.expect(s.get("1:10000/login"), ok)
	s.expect(s.get("1:10001/login"), "http/1.1 503")
	if failed, passed := s.stat("error"), s.stat("failure_mode_allowed"); failed != 3 || passed != 2 {
		t.Errorf("%d errors, %d let pass", failed, passed)
	}
}

const callers, users = 4, 50

// underLoad has all users ask again and again while something happens, and returns how often they passed.
func (s *site) underLoad(happen func()) (passed int64) {
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	var load sync.WaitGroup
	var admitted atomic.Int64
	for range callers {
		load.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if strings.HasPrefix(s.get("1:10000/user", "X-User", fmt.Sprint(i%users)), ok) {
					admitted.Add(1)
				}
				time.Sleep(2 * time.Millisecond)
			}
		})
	}
	time.Sleep(2 * time.Second)
	happen()
	cancel()
	load.Wait()
	s.Logf("so far %d ok, %d over the limit, %d errors", s.stat("ok"), s.stat("over_limit"), s.stat("error"))
	return admitted.Load()
}

func TestReplicasComeAndGo(t *testing.T) {
	t.Parallel()
	s := start(t, "1s")
	if left := time.Until(time.Now().Truncate(24 * time.Hour).Add(24 * time.Hour)); left < time.Minute {
		time.Sleep(left)
	}
	passed := s.underLoad(func() {
		for n := 2; n <= 4; n++ {
			s.must(s.replicas[n].Signal(syscall.SIGTERM))
			<-s.replicas[n].Done()
			s.startReplica(n)
		}
	})
	if failed := s.stat("error"); failed != 0 || passed != 5*users {
		t.Errorf("a rolling restart: %d errors, and %d of %d passed", failed, passed, 5*users)
	}
	passed = s.underLoad(func() {
		time.Sleep(rand.N(time.Second)) // at any time between two health checks
		s.must(s.replicas[3].Signal(syscall.SIGKILL))
		time.Sleep(6 * time.Second) // longer than refusals are remembered
	})
	if failed := s.stat("error"); failed > callers || passed != int64(failed) {
		t.Errorf("SIGKILL: %d errors with %d calls on their way, and %d more passed", failed, callers, passed)
	}
}
