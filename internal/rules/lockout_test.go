package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
)

func TestLockoutsRespectOnlyExemptionsOfNetworks(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	exempt := []ListEntry{
		{IP: "2001:db8::1"},
		{IP: "203.0.113.7", Client: "partner"},
		{IP: "192.0.2.1", Until: now},
		{IP: "0.0.0.0/0", Route: "/healthz"},
		{Client: "monitoring"},
	}
	networks := []string{"2001:db8::2/128", "2001:db8:1::2", "203.0.113.0/24", "192.0.2.0/24"}
	want := []lists.Lockout{
		{Network: "2001:db8::2/128", Why: "overlaps the exempt network 2001:db8::/64"},
		{Network: "203.0.113.0/24", Why: "overlaps the exempt network 203.0.113.7/32"},
	}
	if got := lists.Lockouts(networks, slices.Values(exempt), now); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAPublishedListInTheRuleFileGetsAWarning(t *testing.T) {
	entries := []ListEntry{{IP: "10.0.0.0/8"}, {IP: "127.0.0.0/8"}}
	if warnings := parseList(t, BlockedEntity, entries...).Warnings(); len(warnings) > 0 {
		t.Errorf("a list that was written by hand has the warnings %q", warnings)
	}
	for i := range publishedListSize {
		entries = append(entries, ListEntry{IP: fmt.Sprint("192.0.2.", i)})
	}
	warnings := parseList(t, BlockedEntity, entries...).Warnings()
	if len(warnings) != 1 || !strings.Contains(warnings[0], "10.0.0.0/8 includes private addresses") {
		t.Errorf("the warnings are %q", warnings)
	}
}
