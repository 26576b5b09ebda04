package admin_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func decoded[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestAStaleChangeOfABanFails(t *testing.T) {
	n := startHashing(t)
	for search, entry := range map[string]string{"mallory": "client=mallory", "192.0.2.1": "ip=192.0.2.1", "2001:db8::1": "ip=2001:db8::1"} {
		path := "/v1/blocked/" + entry
		n.expect(201, "PUT", path, `{"reason":"first"}`, "If-None-Match", "*")
		n.expect(412, "PUT", path, `{"reason":"second"}`, "If-None-Match", "*")
		tag := func() string {
			return decoded[status.Lookup](t, n.expect(200, "POST", "/v1/lookup", `{"search":"`+search+`"}`)).Blocks[0].ETag
		}
		stale := tag()
		if listed := decoded[adminapi.BanList](t, n.expect(200, "GET", "/v1/bans", "")); listed.Bans[0].ETag != stale {
			t.Errorf("the lookup has the tag %s, but the list is %+v", stale, listed)
		}
		n.expect(200, "PUT", path, `{"reason":"second"}`, "If-Match", stale)
		n.expect(412, "PUT", path, `{"reason":"third"}`, "If-Match", stale)
		n.expect(412, "DELETE", path, "", "If-Match", stale)
		n.expect(204, "DELETE", path, "", "If-Match", tag())
	}
}

func TestABanThatHasEndedIsNotInTheWay(t *testing.T) {
	n := startHashing(t)
	set, err := rules.Parse("rules.yaml", []byte(hashingRules+"blocked: [{client: mallory, until: 2001-01-01T00:00:00Z}]"))
	if err == nil {
		_, err = n.ConfigureRules(set)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.expect(200, "GET", "/v1/blocked/client=mallory", "")
	n.expect(200, "PUT", "/v1/blocked/client=mallory", `{}`, "If-None-Match", "*")
	n.expect(412, "PUT", "/v1/blocked/client=mallory", `{}`, "If-None-Match", "*")
}

func TestTheListOfBansIsBoundedAndLeavesOutPublishedLists(t *testing.T) {
	n := startHashing(t)
	file := hashingRules + "blocked:\n"
	for i := range 120 {
		file += fmt.Sprintf("  - {ip: 192.0.2.%d}\n", i)
	}
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err == nil {
		_, err = n.ConfigureRules(set)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.expect(200, "PATCH", "/v1/blocked", `{"add":["198.51.100.1","198.51.100.2"],"reason":"drop"}`)
	n.expect(201, "PUT", "/v1/blocked/account=zeta", `{"reason":"fraud"}`)
	list := decoded[adminapi.BanList](t, n.expect(200, "GET", "/v1/bans", ""))
	if len(list.Bans) != 100 || list.Total != 121 || list.Published != 2 {
		t.Fatalf("got %d bans of %d, and %d published", len(list.Bans), list.Total, list.Published)
	}
	if first, second := list.Bans[0], list.Bans[1]; first.Account != "zeta" || first.Source != "manual" || second.Source != "rule_file" {
		t.Errorf("the list begins with %+v and %+v", first, second)
	}
	if all := decoded[adminapi.BanList](t, n.expect(200, "GET", "/v1/bans?max=200", "")); len(all.Bans) != 121 {
		t.Errorf("with max, got %d bans", len(all.Bans))
	}
}

func TestTheListOfBansFollowsChanges(t *testing.T) {
	n := startHashing(t)
	expectCounts := func(total, published int) {
		t.Helper()
		list := decoded[adminapi.BanList](t, n.expect(200, "GET", "/v1/bans", ""))
		if len(list.Bans) != total || list.Total != total || list.Published != published {
			t.Errorf("got %+v, want %d bans and %d published", list, total, published)
		}
	}
	expectCounts(0, 0)
	n.expect(201, "PUT", "/v1/blocked/ip=192.0.2.1", `{"reason":"drop"}`)
	expectCounts(1, 0)
	n.expect(200, "PATCH", "/v1/blocked", `{"add":["192.0.2.1"],"reason":"drop"}`) // only its source changes
	expectCounts(0, 1)
	n.expect(200, "PATCH", "/v1/blocked", `{"remove":["192.0.2.1"],"reason":"drop"}`)
	expectCounts(1, 0)
	n.expect(204, "DELETE", "/v1/blocked/ip=192.0.2.1", "")
	expectCounts(0, 0)
}

func TestTheBansWithAReason(t *testing.T) {
	n := startHashing(t)
	set, err := rules.Parse("rules.yaml", []byte(hashingRules+"blocked: [{account: a}, {account: file, reason: <ü> x}]"))
	if err == nil {
		_, err = n.ConfigureRules(set)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.expect(200, "PUT", "/v1/blocked/account=a", `{"reason":"<ü> x","until":"2099-01-01T00:00:00Z"}`) // the file's ban is longer
	n.expect(201, "PUT", "/v1/blocked/account=b", `{"reason":"<ü> x"}`)
	n.expect(201, "PUT", "/v1/blocked/account=c", `{"reason":"<ü> xy"}`)
	n.expect(200, "PATCH", "/v1/blocked", `{"add":["198.51.100.1","198.51.100.2"],"reason":"drop"}`)
	n.expect(200, "PATCH", "/v1/blocked", `{"add":["198.51.100.2"],"reason":"<ü> x","until":"2099-01-01T00:00:00Z"}`)
	for reason, want := range map[string]string{"<ü> x": "account=a account=b ip=198.51.100.2", "ü": ""} {
		var names []string
		for _, e := range decoded[map[string][]rules.ListEntry](t, n.expect(200, "GET", "/v1/blocked?reason="+url.QueryEscape(reason), ""))["blocked"] {
			names = append(names, e.Name())
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: got %q, want %q", reason, got, want)
		}
	}
}

func TestTheBanOfAVisitorWhomAStoreCountsByANetwork(t *testing.T) {
	n := startHashing(t)
	const network = "2001:db8:0:100::/56"
	store := &limit.CallerLimit{Name: "store", Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, NominalLimit: 5, Window: time.Hour}
	isBanned := func() bool {
		v, err := n.Check(t.Context(), limit.Request{Key: "rl:" + network, Client: network, Secret: true, Limit: store})
		if err != nil {
			t.Fatal(err)
		}
		return v.Reason == limit.Blocked
	}
	isBanned()
	preview := n.expect(200, "POST", "/v1/preview/blocked", `{"action":"block","entry":"ip=2001:db8:0:105::7"}`)
	if !strings.Contains(preview, "2001:db8:0:105::/64") || !strings.Contains(preview, network) {
		t.Errorf("the preview is %s", preview)
	}
	n.expect(200, "POST", "/v1/lookup/reset", `{"subject":{"kind":"address","name":"`+network+`"}}`)
	n.expect(201, "PUT", "/v1/blocked/ip=2001:db8:0:105::7", `{}`)
	for _, search := range []string{"2001:db8:0:105::8", "2001:db8:0:105::/64", "2001:db8:0:1ff::1", network} {
		found := decoded[status.Lookup](t, n.expect(200, "POST", "/v1/lookup", `{"search":"`+search+`"}`))
		if !isBanned() || found.BanEntry != "ip=2001:db8:0:105::7" {
			t.Errorf("%s: got %+v", search, found)
		}
	}
	n.expect(200, "PUT", "/v1/blocked/?name=ip=2001:db8:0:105::/64", `{"reason":"changed"}`)
	n.expect(404, "DELETE", "/v1/blocked/ip=2001:db8:0:106::7", "")
	n.expect(404, "DELETE", "/v1/blocked/?name=ip=2001:db8:0:105::7/128", "")
	n.expect(204, "DELETE", "/v1/blocked/ip=2001:db8:0:105::8", "")
	if isBanned() {
		t.Error("the visitor is still banned")
	}
}

func TestARaiseThatWouldMissTheClientsKeyIsRefused(t *testing.T) {
	n := startHashing(t)
	login := &limit.CallerLimit{Name: "login", Limit: 5, Window: time.Hour}
	for key, client := range map[string]string{"rl:ann": "ann", "bob": "bob", "::ffff:192.0.2.1": "::ffff:192.0.2.1"} {
		if _, err := n.Check(t.Context(), limit.Request{Key: key, Client: client, Secret: true, Limit: login}); err != nil {
			t.Fatal(err)
		}
	}
	for customer, want := range map[string]int{"client=ann": 400, "client=rl:ann": 201, "client=bob": 201, "ip=192.0.2.1": 201} {
		n.expect(want, "PUT", "/v1/raises/"+customer+"&rule=login", `{"limit":9,"until":"2099-01-01"}`)
	}
}
