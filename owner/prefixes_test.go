package owner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/limit"
)

func TestPrefixIsStoredOnce(t *testing.T) {
	const counters = 1000
	tab := holding(Config{Partitions: 1})
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	for i := range counters {
		decide(t, tab, start, on(tab, fmt.Sprintf("\x04free\x03api\x0cfixed_window\x06client\x00\x04%04d", i), rule))
	}
	if _, bytes := tab.Size(0); bytes != counters*7 {
		t.Errorf("the names take %d bytes, want 7 each", bytes)
	}
	check(t, tab)
}

func TestHiddenNamesArePacked(t *testing.T) {
	const counters = 100
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	for format, wantBytes := range map[string]int64{"sk_%07d": 14, "sk_live_%024d": 19} {
		tab := holding(Config{Partitions: 1})
		nameOf := func(i int) (hidden, name string) {
			hidden = keyname.Hide(fmt.Sprintf(format, i))
			return hidden, fmt.Sprintf("\x04free\x03api\x0cfixed_window\x06client\x00%c\xfe%s", 1+len(hidden), hidden)
		}
		for i := range counters {
			_, name := nameOf(i)
			decide(t, tab, start, on(tab, name, rule))
		}
		if _, bytes := tab.Size(0); int64(bytes) != counters*wantBytes {
			t.Errorf("%s: the names take %d bytes, want %d each", format, bytes, wantBytes)
		}
		hidden, name := nameOf(7)
		found, err := tab.Search(0, start, [][]byte{[]byte(hidden)})
		if err != nil || len(found) != 1 || string(found[0].Name) != name {
			t.Errorf("%s: a search for %q finds %+v, %v", format, name, found, err)
		}
		check(t, tab)
	}
}

// Every name survives, also if its prefix cannot be shared. Prefixes go with their last counter, however it goes.
func TestPrefixesAreBoundedAndFreed(t *testing.T) {
	rule := mustRule(t, per(5, time.Hour, limit.FixedWindow))
	tab := holding(Config{Partitions: 1})
	for how, drop := range map[string]func(){
		"swept":   func() { tab.Sweep(start+int64(2*time.Hour), 1) },
		"dropped": func() { tab.SetPhase(0, None) },
		"drained": func() { tab.Detach().Drain(start, 100)(func([]Entry) bool { return true }) },
	} {
		tab.SetPhase(0, None)
		tab.SetPhase(0, Holding)
		names := []string{"\x00", "\x00\x00hash", "a\x00b", "ends\x00", "ends\x00\x00", "long\x00" + strings.Repeat("x", 2*nameBufferSize)}
		names = append(names, "rule\x00~0123456789abcdef", "rule\x00~0123456789abcde", "rule\x00~0123456789ab\r\n\r\ncdef", "rule\x00~0123456789abcd==")
		for _, length := range []int{125, 126, 127, maxPrefix - 1, maxPrefix} {
			names = append(names, strings.Repeat("x", length)+"\x00", "rest\x00"+strings.Repeat("x", length))
		}
		for i := range maxPrefixes + 10 {
			names = append(names, fmt.Sprintf("%s %d\x00client", how, i))
		}
		for _, name := range names {
			decide(t, tab, start, on(tab, name, rule))
		}
		check(t, tab)
		if s := tab.Stats(); s.Counters != int64(len(names)) || len(tab.prefixes.entries) != maxPrefixes {
			t.Fatalf("%s: %d counters have %d prefixes", how, s.Counters, len(tab.prefixes.entries))
		}
		drop()
		check(t, tab)
		if left := len(tab.prefixes.numbers); left != 0 {
			t.Fatalf("%s: %d prefixes are left", how, left)
		}
	}
}

func TestPrefixesRarelyAllocate(t *testing.T) {
	var ps prefixes
	seg := &segment{names: names{text: make([]byte, 0, 4<<10)}}
	name := []byte("tier and rule\x00client")
	ps.store(&seg.names, name)
	allocs := testing.AllocsPerRun(100, func() {
		s := slot{name: ps.store(&seg.names, name)}
		ps.nameOf(seg, &s)
		ps.release(seg.names.at(s.name))
	})
	if allocs != 0 {
		t.Errorf("%v allocations for each name, want 0", allocs)
	}
}
