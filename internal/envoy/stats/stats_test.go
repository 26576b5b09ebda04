package stats

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

func unknown(s *Stats, domain string) {
	s.Decided(&descriptor.Request{Domain: domain, Descriptors: make([]descriptor.Descriptor, 1)}, &descriptor.Response{UnknownDomain: true})
}

func TestNamesAreBounded(t *testing.T) {
	s := New(DefaultNear)
	unknown(s, strings.Repeat("x", maxName+1))
	for i := range maxNames + 5 {
		unknown(s, fmt.Sprint(i))
	}
	if other := s.limits[limitName{domain: "other"}].total.Load(); len(s.limits) != maxNames+1 || other != 6 {
		t.Errorf("%d names, %d under other", len(s.limits), other)
	}
}

// Each count is sent once, also if the server was away, and no request writes a line of its own.
func TestStatsd(t *testing.T) {
	s := New(DefaultNear)
	p := &pusher{stats: s, to: Statsd{Network: "unix", Address: filepath.Join(t.TempDir(), "s"), Tags: map[string]string{"zone": "a"}}, sent: map[*counter]uint64{}}
	unknown(s, "a:1|c\nb")
	if p.push() == nil {
		t.Fatal("pushed to nobody")
	}
	l, err := net.Listen(p.to.Network, p.to.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, want := range []string{
		"ratelimit.service.rate_limit.a_1_c_b.domain_not_found.__zone=a:1|c\n",
		"ratelimit_server.ShouldRateLimit.total_requests.__zone=a:1|c\n" + responseTime + ".__zone=a:2.000|ms|@1.000000\n",
	} {
		if err := p.push(); err != nil {
			t.Fatal(err)
		}
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(conn); string(got) != want {
			t.Errorf("%q, want %q", got, want)
		}
		conn.Close()
		s.Called(2 * time.Millisecond)
	}
}

func TestOwnMapping(t *testing.T) {
	s := New(DefaultNear)
	c, err := s.Collector(`mappings:
  - {match: "ratelimit.service.rate_limit.*.domain_not_found", name: lost, timer_type: histogram}
  - {match: ".", match_type: regex, name: rest, action: drop}`)
	if err != nil {
		t.Fatal(err)
	}
	unknown(s, "a")
	unknown(s, "b")
	if lost, all := testutil.CollectAndCount(c, "lost"), testutil.CollectAndCount(c); lost != 1 || all != 2 { // with the histogram
		t.Errorf("%d of %d series", lost, all)
	}
}

func TestMogrifiers(t *testing.T) {
	to := Statsd{Datadog: true, Tags: map[string]string{"zone": "a"}, Mogrifiers: []Mogrifier{
		{Pattern: regexp.MustCompile(`^hits\.(.*)\.(\w+)$`), Name: "limit.$2_total", Tags: map[string]string{"descriptor": "$1", "absent": "$7"}},
		{Pattern: regexp.MustCompile(`^hits`), Name: "second"},
	}}
	for name, want := range map[string]string{
		"hits.a,b.over": "limit.over_total:1|c|#zone:a,absent:$7,descriptor:a_b\n",
		"hits":          "second:1|c|#zone:a\n",
		"other":         "other:1|c|#zone:a\n",
	} {
		if got := to.line(name, "1|c"); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestMappingsOverALimitAreRefusedCheaply(t *testing.T) {
	aliases := "a0: &a0 [x]\n"
	for i := range 30 {
		aliases += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}
	for want, mapping := range map[string]string{
		"at most 262144":       "mappings: [" + strings.Repeat("a,", 5*MaxMappingBytes) + "]",
		"32 levels":            "mappings: " + strings.Repeat("[", 10*maxMappingSize.Depth) + strings.Repeat("]", 10*maxMappingSize.Depth),
		"nested":               "mappings: &self [*self]",
		"aliases are expanded": aliases,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := New(DefaultNear).Collector(mapping)
		runtime.ReadMemStats(&after)
		allocated := after.TotalAlloc - before.TotalAlloc
		if err == nil || !strings.Contains(err.Error(), want) || allocated > 2<<20 {
			t.Errorf("want %q; got %v after allocating %d bytes", want, err, allocated)
		}
	}
}
