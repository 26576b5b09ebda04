package hiding

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

func TestKeyLeavesAddressesAndNamesAlone(t *testing.T) {
	for _, key := range []string{"", "192.0.2.1", "ip:2001:db8::1", "10.0.0.0/8", keyname.Hide("a"), "~0123456789012345678901"} {
		if got := Key(key); got != key {
			t.Errorf("Key(%q) = %q", key, got)
		}
	}
	for _, key := range []string{"alice", "~alice", "abcdef012345", "192.0.2.1/x", "Bearer a.b"} {
		if got := Key(key); got != keyname.Hide(key) {
			t.Errorf("Key(%q) = %q", key, got)
		}
	}
}

func TestLawMessagesGetTheNameThatTheEntityGets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.StringMatching(`sk[a-z &%"<é/=.]{0,30}z`).Draw(t, "key")
		messages := func(key string) (all []string) {
			client := schema.EntityName{Kind: schema.ClientEntity, Name: key}
			ban, banBody := schema.ListEntry{IP: "192.0.2.1", Client: key, Route: "GET /a"}.Entity(schema.BlockedEntity)
			raise, raiseBody := schema.Raise{Client: key, Rule: "monthly"}.Entity()
			return []string{
				schema.Label(client) + `: tier: "free" -> "pro"`,
				schema.Label(client) + ":1:1: tier: is unknown",
				schema.Label(ban) + ": added: " + string(banBody),
				schema.Label(raise) + ": removed: " + string(raiseBody),
			}
		}
		want := messages(Key(key))
		for i, message := range messages(key) {
			if got := Text(message, Key); got != want[i] || Text(got, Key) != got {
				t.Errorf("%s\nbecame %s\nwant   %s", message, got, want[i])
			}
		}
	})
}

func TestTextThatWasCutOff(t *testing.T) {
	key := "sk_live_" + strings.Repeat("0123456789", 20)
	name, body := schema.ListEntry{Client: key}.Entity(schema.BlockedEntity)
	whole := schema.Label(name) + ": added: " + string(body)
	for length := range len(whole) {
		if got := Text(whole[:length]+"…", Key); strings.Contains(got, "sk_live") {
			t.Fatalf("a key remains in %s", got)
		}
	}
}

func TestTextAboutADomain(t *testing.T) {
	const key = "sk_live.0123456789"
	for _, text := range []string{
		`domain/edge: plan=free,api_key=KEY: removed: {"key":"api_key","value":"KEY","rate_limit":{}}`,
		`domain/edge: added: {"descriptors":[{"key":"plan","value":"free"},{"key":"Authorization","value":"KEY"}]}`,
		`deleted the rule "api_key=KEY,path=/a b" of the domain edge`,
		`added the rule api_key=KEY of the domain edge`,
	} {
		got, want := Text(strings.ReplaceAll(text, "KEY", key), Key), strings.ReplaceAll(text, "KEY", Key(key))
		if got != want || Text(got, Key) != got {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
}
