package plan

import (
	"context"
	"index/suffixarray"
	"net/url"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// KeysIn returns the clients' keys that occur in a text, ignoring case. It knows the keys in the logs,
// in the rules and in q.Clients. The result maps each spelling that occurs, in lower case, to its key.
func (t *Traffic) KeysIn(ctx context.Context, text string, q Question) (map[string]string, error) {
	f := keyFinder{index: suffixarray.New([]byte(strings.ToLower(text))), found: map[string]string{}}
	for _, key := range q.Clients {
		f.find(key)
	}
	f.findClientsOf(q.Rules)
	f.findClientsOf(q.Against)
	if !t.Log.Keys {
		return f.found, nil
	}
	var r request
	err := t.walk(ctx, "hiding keys", t.requests, func(_ uint64, record []byte) error {
		r.Decode(0, record)
		f.find(r.Key)
		return nil
	})
	return f.found, err
}

type keyFinder struct {
	index *suffixarray.Index
	found map[string]string
}

func (f keyFinder) findClientsOf(set *rules.Set) {
	if set == nil {
		return
	}
	for name := range set.Entities() {
		if name.Kind == rules.ClientEntity {
			f.find(name.Name)
		} else if entry, ok := set.Lists().Entry(name); ok {
			f.find(entry.Client)
		}
	}
}

func (f keyFinder) find(key string) {
	if key == "" {
		return
	}
	f.findSpelling(key, key)
	token := key[strings.LastIndexAny(strings.TrimRight(key, "="), " =")+1:] // without "Bearer " or "Token token="
	if url.QueryEscape(key) != key {
		for _, spelling := range []string{token, literal(token), literal(key), url.QueryEscape(token)} {
			f.findSpelling(spelling, key)
		}
	}
}

func (f keyFinder) findSpelling(spelling, key string) {
	spelling = strings.ToLower(spelling)
	if f.found[spelling] == "" && f.index.Lookup([]byte(spelling), 1) != nil {
		f.found[spelling] = key
	}
}
