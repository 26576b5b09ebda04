package region

import (
	"fmt"
	"runtime"
	"testing"
	"weak"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// partsWithQuota returns the parts of a region whose only rule has this limit and `counter`, once they have
// replaced before.
func partsWithQuota(t *testing.T, before *parts, quota int, counter string) *parts {
	t.Helper()
	const body = `{"rules":[{"name":"quota","counter":%q,"scope":"global","algorithm":"fixed_window","limit":%d,"window":"1h"}]}`
	set, err := new(rules.Set).With(map[rules.EntityName][]byte{
		{Kind: rules.TierEntity, Name: "free"}: fmt.Appendf(nil, body, counter, quota),
	})
	if err != nil {
		t.Fatal(err)
	}
	return &parts{set: set, history: new(History), earlier: before.earlierFor(set)}
}

func TestEarlierSetsAreKeptOnlyForSharedCounters(t *testing.T) {
	var p *parts
	for i, step := range []struct {
		quota   int
		counter string
		want    int
	}{{100, "", 0}, {90, "", 0}, {80, "c", 1}, {80, "c", 1}, {70, "c", 2}, {70, "", 0}} {
		p = partsWithQuota(t, p, step.quota, step.counter)
		if len(p.earlier) != step.want {
			t.Errorf("step %d: %d earlier Sets, want %d", i, len(p.earlier), step.want)
		}
	}
	for quota := range 2 * keptSets {
		p = partsWithQuota(t, p, 1+quota, "c")
	}
	if len(p.earlier) != keptSets {
		t.Errorf("%d earlier Sets, want %d", len(p.earlier), keptSets)
	}
}

// The JSON of a Set has the entries of all clients.
func TestEarlierSetsDoNotKeepTheirJSON(t *testing.T) {
	p := partsWithQuota(t, nil, 100, "c")
	json := weak.Make(&p.set.LimitsJSON()[0])
	p = partsWithQuota(t, p, 50, "c")
	runtime.GC()
	if json.Value() != nil {
		t.Error("the JSON of the replaced Set is still in memory")
	}
	runtime.KeepAlive(p)
}
