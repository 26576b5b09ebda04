package live

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
)

// testdata/horizon-0.5.0 has the data directories of two nodes of version 0.5.0 that kept only two tombstones. Both
// began with keyFile 0. Node a then applied rotations 1 to 5, and made its first horizon while no node was missing.
// The directory of node b is a copy from before the rotations.
func withHorizon(t *testing.T) (a, away *Store) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/horizon-0.5.0")); err != nil {
		t.Fatal(err)
	}
	a, away = forgetful("a"), forgetful("b")
	for _, s := range []*Store{a, away} {
		if _, err := s.keepIn(dir + "/" + s.node); err != nil {
			t.Fatal(err)
		}
	}
	return a, away
}

func TestAStoredHorizonStillApplies(t *testing.T) {
	a, away := withHorizon(t)
	if digest := a.Summary().Digest; digest != 0xcbdd0f8c11059dbd {
		t.Errorf("the digest is %#x, which is not that of version 0.5.0", digest)
	}
	wantRules(t, away, keyFile(t, 0))
	rotate(t, a, 6, 7) // deletes survivors of the horizon
	stale, _ := withHorizon(t)
	converge(t, a, away, stale)
	wantRules(t, away, keyFile(t, 7))
}

func TestAHorizonSparesAnotherCluster(t *testing.T) {
	a, _ := withHorizon(t)
	other := forgetful("other")
	other.Initialize(parsed(t, "tiers: {pro: []}\nclients: {theirs: {tier: pro}}"), Birth{})
	converge(t, other, a)
	if _, exists := a.Get(client("theirs")); !exists {
		t.Errorf("the entries are\n%s", encode(allEntries(a)))
	}
}

func TestAHorizonSparesWritesThatItHasNotSeen(t *testing.T) {
	for name, write := range map[string]func(t *testing.T, a, away *Store){
		"from the rule file": func(t *testing.T, _, away *Store) {
			file, _ := keyFile(t, 0).set.With(map[rules.EntityName][]byte{client("unseen"): []byte(proKey)})
			if _, err := away.applyConfigured(newConfigured(file), keyFile(t, 0)); err != nil {
				t.Fatal(err)
			}
		},
		"without a writer record": func(t *testing.T, _, away *Store) {
			mergeAll(t, away, []Entry{{Name: client("unseen"), Version: Version{Count: 3, Node: away.node}, Body: []byte(proKey)}})
		},
		"lost in a broken transfer": func(t *testing.T, a, away *Store) {
			put(t, away, client("unseen"), []byte(proKey))
			part := slices.DeleteFunc(allEntries(away), func(e Entry) bool { return e.Name == client("unseen") })
			if _, err := newPuller(a, brokenPeers{gives: part}, nil, slog.Default()).fetch(t.Context(), membership.Member{}); err == nil {
				t.Fatal("the transfer has succeeded")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			a, away := withHorizon(t)
			write(t, a, away)
			converge(t, away, a)
			wantRules(t, a, keyFile(t, 5), "unseen")
		})
	}
}

// brokenPeers break off each transfer after the same entries.
type brokenPeers struct {
	Peers
	gives []Entry
}

func (p brokenPeers) Rules(context.Context, membership.Member, *Store) ([]Entry, uint64, error) {
	return p.gives, 0, errors.New("connection reset")
}
