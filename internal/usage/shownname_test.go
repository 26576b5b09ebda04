package usage_test

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

func TestALookupShowsNamesAndHidesCredentials(t *testing.T) {
	const long = "0123456789abcdefgh"
	for _, c := range []struct {
		name     string
		request  *limit.Request
		isHidden bool
	}{
		{"ann", nil, false},
		{"ann", &limit.Request{}, false},
		{"k9", &limit.Request{Secret: true}, true},
		{long, nil, true},
		{long, &limit.Request{}, false},
		{long, &limit.Request{Secret: true}, true},
	} {
		w := newWorld(t, rules.PlainNames, dailyLimit)
		w.changeView(func(cfg *usage.Config) { cfg.KeysAreCredentials = func() bool { return true } })
		if c.request != nil {
			c.request.Key = c.name
			w.check(*c.request)
		}
		want := c.name
		if c.isHidden {
			want = counter.HideKey(c.name)
		}
		found := w.searchFor(c.name)
		if found.ShownAs != want || found.BanEntry != "client="+want || !strings.HasPrefix(found.Limits[0].Raise.Entry, "client="+want) {
			t.Errorf("%+v: shown as %q, with the entries %q and %q", c, found.ShownAs, found.BanEntry, found.Limits[0].Raise.Entry)
		}
	}
}

func TestALookupHidesTheCredentialInADescriptor(t *testing.T) {
	const apiKey = "sk-0123456789abcdef"
	for _, names := range allNames {
		w := newWorld(t, names, edgeDomain)
		w.answer(w.edgeCall("authorization=Bearer " + apiKey + ";user=ann"))
		for _, typed := range []string{apiKey, "Bearer " + apiKey, "authorization=Bearer " + apiKey} {
			found := w.searchFor(typed)
			if !found.Known || !strings.HasPrefix(found.ShownAs, "~") {
				t.Errorf("names: %s: %q is shown as %q; known: %v", names, typed, found.ShownAs, found.Known)
			}
		}
		if shown := w.searchFor("ann").ShownAs; names == rules.PlainNames && shown != "ann" {
			t.Errorf("a user is shown as %q", shown)
		}
	}
}
