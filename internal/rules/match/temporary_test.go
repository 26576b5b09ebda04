package match_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/upgrade"
	"github.com/ringlimit/ringlimit/limit"
)

const temporaryFile = `
tiers:
  default:
    - {name: rate, algorithm: token_bucket, limit: 5, window: 1s}
    - {name: temporary, by: [client, ip], algorithm: token_bucket, limit: 5, window: 1s}
    - {name: monthly, by: [account], algorithm: fixed_window, limit: 100, window: month}
accounts:
  acme: {overrides: {monthly: {limit: 200, temporary: {limit: 900, until: 2027-02-01}}}}
clients:
  key:
    account: acme
    overrides:
      rate: {limit: 20, window: 2s, durability: async, temporary: {limit: 90, until: 2027-01-01}}
      temporary: {limit: 7}
`

var (
	temporaryAccount = EntityName{Kind: AccountEntity, Name: "acme"}
	temporaryClient  = EntityName{Kind: ClientEntity, Name: "key"}
)

func parseTemporaryFile(t *testing.T) *Set {
	t.Helper()
	set, err := Parse("rules.yaml", []byte(temporaryFile))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func limitsOfKeyAt(t *testing.T, set *Set, day string) string {
	t.Helper()
	at, _ := time.Parse(time.DateOnly, day)
	var m Matches
	if err := set.At(at).Match(&limit.Request{Key: "key"}, &m); err != nil {
		t.Fatal(err)
	}
	rate, monthly := m.Winners[0].Rule, m.Winners[1].Rule
	return fmt.Sprintf("%d/%s %d", rate.Limit, rate.Window, monthly.Limit)
}

func TestThePermanentOverrideReturns(t *testing.T) {
	set := parseTemporaryFile(t)
	for day, want := range map[string]string{"2026-12-31": "90/2s 900", "2027-01-01": "20/2s 900", "2027-02-01": "20/2s 200"} {
		if got := limitsOfKeyAt(t, set, day); got != want {
			t.Errorf("on %s the limits are %s, want %s", day, got, want)
		}
	}
}

// The tests of package upgrade pin the bytes of the packed form.
func TestTemporaryOverrideSurvivesPacking(t *testing.T) {
	set := parseTemporaryFile(t)
	for _, name := range []EntityName{temporaryAccount, temporaryClient} {
		body, _ := set.Entity(name)
		packed := upgrade.Pack(name, body)
		if again := upgrade.Unpack(name, packed); !bytes.Equal(again, body) {
			t.Errorf("%s is unpacked as %s", body, again)
		}
	}
}

func TestTemporaryOverrideAloneHasTheFormOfVersion040(t *testing.T) {
	got, err := ParseAccountBody("a", []byte(`{"overrides":{"m":{"temporary":{"limit":9,"until":"2027-01-01"}}}}`))
	if want := `{"overrides":{"m":{"limit":9,"until":"2027-01-01T00:00:00Z"}}}`; string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestMistakesInTemporaryOverrides(t *testing.T) {
	for override, want := range map[string]string{
		`{"limit":2,"temporary":{"limit":9}}`:                                           "temporary.until: is missing",
		`{"limit":2,"temporary":{"until":"2027-01-01"}}`:                                "temporary: is empty",
		`{"limit":2,"temporary":9}`:                                                     "monthly.temporary: ",
		`{"limit":2,"until":"2027-01-01","temporary":{"limit":9,"until":"2027-01-01"}}`: "until: cannot be combined with temporary",
		`{"limit":2,"temporary":{"burst":9,"until":"2027-01-01"}}`:                      "temporary.burst: applies only to",
	} {
		_, err := parseTemporaryFile(t).With(map[EntityName][]byte{temporaryAccount: []byte(`{"overrides":{"monthly":` + override + `}}`)})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", override, err, want)
		}
	}
}
