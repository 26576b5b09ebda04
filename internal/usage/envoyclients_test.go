package usage_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

var edgeDomain = strings.ReplaceAll(`
domains:
  edge:
    descriptors:
      - {key: remote_address, ONE}
      - {key: masked_remote_address, ONE}
      - {key: masked_remote_address, value: 0.0.0.0/0, descriptors: [{key: remote_address, ONE}]}
      - {key: masked_remote_address, value: "2001:db8:9::/56", ONE}
      - {key: user, ONE}
      - {key: user, value: vip, ONE}
      - {key: authorization, ONE}
      - {key: X-Real-IP, ONE}
      - {key: path, ONE}
      - {key: seat, ONE}
      - {key: seat, value: guest, ONE}
      - {key: edition, value: pro, ONE}
      - {key: pool, value: "a*", share_threshold: true, ONE}
      - {key: guest, rate_limit: {unlimited: true}}
      - {key: trial, shadow_mode: true, ONE}
      - {key: plan, value: free, ONE, descriptors: [{key: user, ONE}]}
      - {key: org, ONE, descriptors: [{key: user, ONE}]}
      - {key: login, descriptors: [{key: path, ONE}]}
`, "ONE", "rate_limit: {unit: day, requests_per_unit: 1}")

// edgeCall returns a call with descriptors that are separated by semicolons.
func (w *world) edgeCall(texts string) *descriptor.Request {
	call := &descriptor.Request{Domain: "edge"}
	for text := range strings.SplitSeq(texts, ";") {
		d, err := descriptor.Parse(text)
		w.must(err)
		d.Hits = 1
		call.Descriptors = append(call.Descriptors, d)
	}
	return call
}

func (w *world) answer(call *descriptor.Request) descriptor.Response {
	w.t.Helper()
	response, err := w.engine.CheckDescriptors(w.t.Context(), call)
	w.must(err)
	return response
}

// typed returns the request that a command makes of its argument.
func typed(name string) limit.Request {
	ip, _ := netip.ParseAddr(name)
	return limit.Request{Key: name, IP: ip}
}

func (w *world) resetTyped(req limit.Request) error {
	_, err := w.ResetWith(w.t.Context(), backend.ResetRequest{Client: req, Search: true})
	return err
}

func TestEnvoysClientsAreFoundResetAndBanned(t *testing.T) {
	clients := []struct{ name, call, neighbor string }{
		{"192.0.2.7", "remote_address=192.0.2.7", "remote_address=192.0.2.8"},
		{"::ffff:c000:207", "remote_address=192.0.2.7", "remote_address=192.0.2.8"},
		{"192.0.2.7", "remote_address=::ffff:192.0.2.7", "remote_address=::ffff:192.0.2.8"},
		{"192.0.2.7", "remote_address=64:ff9b::c000:207", "remote_address=64:ff9b::c000:208"},
		{"2001:DB8:0::7", "remote_address=2001:db8::7", "remote_address=2001:db8:0:1::7"},
		{"192.0.2.7", "X-Real-IP=192.0.2.7", "X-Real-IP=192.0.2.8"},
		{"192.0.2.7", "masked_remote_address=192.0.2.7/32", "masked_remote_address=192.0.2.8/32"},
		{"192.0.2.0/24", "masked_remote_address=192.0.2.0/24", "masked_remote_address=192.0.3.0/24"},
		{"2001:db8::7", "masked_remote_address=2001:db8::/64", "masked_remote_address=2001:db8:0:1::/64"},
		{"2001:db8:0:5::7", "masked_remote_address=2001:db8::/56", "masked_remote_address=2001:db8:0:100::/56"},
		{"192.0.2.7", "masked_remote_address=0.0.0.0/0,remote_address=192.0.2.7", "masked_remote_address=0.0.0.0/0,remote_address=192.0.2.8"},
		{"ann", "user=ann;generic_key=ann", "user=bob;generic_key=ann"},
		{" ann ", "user= ann ", "user=ann"},
		{"YW5u==", "user=YW5u==", "user=YW5u"},
		{"a,b", `"user=a,b"`, "user=a"},
		{"vip", "user=vip", "user=bob"},
		{"free", "plan=free,user=free", "plan=free"},
		{"guest", "user=guest", "seat=guest"},
		{"/login", "user=/login", "path=/login"},
		{"ann", "seat=ann", "seat=bob"},
		{"ann", "login=ann,path=/a", "login=bob,path=/a"},
		{"sk-0123456789abcdef", "authorization=Bearer sk-0123456789abcdef", "authorization=Bearer sk-other"},
	}
	for _, names := range allNames {
		for _, c := range clients {
			t.Run(fmt.Sprint(names, " ", c.call), func(t *testing.T) {
				w := newWorld(t, names, edgeDomain)
				call, neighbor := w.edgeCall(c.call), w.edgeCall(c.neighbor)
				for range 2 {
					w.answer(call)
					w.answer(neighbor)
				}
				report, err := w.SearchUsage(t.Context(), typed(c.name))
				if err != nil || len(report.Limits) == 0 || report.Limits[0].Used != 1 {
					t.Errorf("the usage is %+v, %v", report, err)
				}
				w.must(w.resetTyped(typed(c.name)))
				if !w.answer(neighbor).Refused {
					t.Error("the reset has let the neighbor in")
				}

				entry, err := schema.ListEntryFor(c.name)
				w.must(err)
				ban := fmt.Sprintf("blocked: [{client: %q}]", c.name)
				if entry.IP != "" {
					ban = fmt.Sprintf("blocked: [{ip: %q}]", entry.IP)
				}
				w.configure(edgeDomain + ban)
				if !w.answer(call).Banned || w.answer(neighbor).Banned {
					t.Errorf("%s does not deny just the client", ban)
				}
				w.configure(edgeDomain)
				if w.answer(call).Refused {
					t.Error("the client is denied after the reset and the end of the ban")
				}
			})
		}
	}
}

func TestWhichCallsABanDenies(t *testing.T) {
	tests := []struct {
		entry, call string
		want        bool
	}{
		{`{client: ann}`, "unknown=ann", false},
		{`{client: ann}`, "X-User-ID=ann", true},
		{`{client: ann}`, "login=ann", false},
		{`{client: ann}`, "seat=ann,unknown=x", false},
		{`{client: ann}`, "pool=ann", false},
		{`{client: ann}`, "guest=ann", false},
		{`{client: eu}`, "user=8;region=eu", false},
		{`{client: "42"}`, "user=7;org=42", false},
		{`{client: "42"}`, "tenant_id=42;account=42", false},
		{`{client: "42"}`, "org=42,user=42", true},
		{`{account: acme}`, "user=7;org=acme", true},
		{`{account: acme}`, "X-Tenant-ID=acme", true},
		{`{client: ann}`, "trial=ann", true},
		{`{client: ann}`, "user=ann,unknown=x", true},
		{`{client: basic}`, "edition=basic", false},
		{`{client: gold}`, "X-User-Plan=gold", false},
		{`{client: ann, until: 2020-01-01}`, "user=ann", false},
		{`{client: ann, route: "POST /login"}`, "user=ann", false},
		{`{client: ann, ip: 192.0.2.0/24}`, "user=ann;remote_address=192.0.2.7", true},
		{`{client: ann, ip: 192.0.2.0/24}`, "user=ann;remote_address=192.0.3.7", false},
		{`{account: acme}`, "account_id=acme", true},
		{`{account: acme}`, "user=acme", false},
		{`{ip: 192.0.0.0/16}`, "masked_remote_address=192.0.2.0/24", true},
		{`{ip: 192.0.0.0/16, reason: abuse}`, "masked_remote_address=192.0.2.0/24", true},
		{`{ip: 192.0.2.0}`, "masked_remote_address=192.0.2.0/24", false},
		{`{ip: 0.0.0.0/8}`, "masked_remote_address=0.0.0.0/0", false},
		{`{ip: "2001:db8::7"}`, "masked_remote_address=::/0", false},
		{`{ip: "2001:db8::7"}`, "remote_address=2001:db8::8", true},
		{`{ip: "2001:db8::7/128"}`, "remote_address=2001:db8::8", false},
		{`{ip: "2001:db8::7"}`, "masked_remote_address=2001:db8::/56;remote_address=2001:db8:0:1::7", false},
		{`{ip: "2001:db8:9::7"}`, "masked_remote_address=2001:db8:9::/56", false},
	}
	for _, test := range tests {
		w := newWorld(t, rules.PlainNames, edgeDomain+"blocked: ["+test.entry+"]")
		call := w.edgeCall(test.call)
		for _, call.Shadow = range []bool{false, true} {
			if got := w.answer(call); got.Banned != test.want {
				t.Errorf("%s, %s: got %+v", test.entry, test.call, got)
			}
			if !test.want {
				continue
			}
			if got, _ := w.engine.RecallDescriptors(call, true); !got.Banned {
				t.Errorf("%s, %s: an overloaded node answers %+v", test.entry, test.call, got)
			}
		}
	}
}

func TestListsBehindEnvoy(t *testing.T) {
	w := newWorld(t, rules.PlainNames, edgeDomain+`
blocked: [{client: ann, until: 2027-01-10T08:00:00Z}]
exempt: [{client: monitor}, {ip: 10.0.0.0/8}]`)
	call := w.edgeCall("user=ann")
	call.Domain = "unknown"
	if got := w.answer(call); !got.Banned || got.Wait() != time.Hour {
		t.Errorf("a ban for an hour gives %+v", got)
	}
	call = w.edgeCall("user=ann")
	call.Descriptors[0].Negative = true
	if w.answer(call).Refused {
		t.Error("a ban stops a refund")
	}
	if w.edgeCall("user=ann;x-ringlimit-hold=id").ObeysBans() {
		t.Error("a ban stops the end of a hold")
	}

	forged := w.edgeCall("user=monitor;remote_address=10.0.0.1")
	w.answer(forged)
	if !w.answer(forged).Refused {
		t.Error("values that a visitor can choose have made it exempt")
	}
	if report, err := w.SearchUsage(t.Context(), typed("monitor")); err != nil || report.Exempt || len(report.Limits) != 1 {
		t.Errorf("the usage of a client that Envoy limits is %+v, %v", report, err)
	}
}

func TestAResetLeavesEnvoysOtherClientsAlone(t *testing.T) {
	tests := []struct {
		req     limit.Request
		calls   []string
		problem string
	}{
		{typed("42"), []string{"user=42", "org=42"}, "names two clients"},
		{typed("ann"), []string{"org=acme,user=ann"}, "org=acme,user=ann"},
		{typed("acme"), []string{"org=acme,user=ann"}, "org=acme,user=ann"},
		{typed("192.0.2.7"), []string{"masked_remote_address=192.0.2.0/24"}, "192.0.2.0/24"},
		{limit.Request{Key: "192.0.2.7"}, []string{"remote_address=192.0.2.7"}, ""},
	}
	for _, test := range tests {
		w := newWorld(t, rules.PlainNames, edgeDomain)
		for _, text := range test.calls {
			w.envoyAllows(text)
			w.envoyAllows(text)
		}
		if err := w.resetTyped(test.req); test.problem == "" {
			w.must(err)
		} else {
			expectInputError(t, err, "key", test.problem)
		}
		for _, text := range test.calls {
			if w.envoyAllows(text) {
				t.Errorf("a reset of %s has cleared %s", test.req.Key, text)
			}
			w.must(w.resetTyped(typed(text)))
			if !w.envoyAllows(text) {
				t.Errorf("a reset of %s had no effect", text)
			}
		}
	}
}

func TestALookupOfADescriptorShowsItsClientsBan(t *testing.T) {
	for _, names := range allNames {
		w := newWorld(t, names, edgeDomain)
		for _, text := range []string{"plan=free", "plan=free,user=ann", "remote_address=192.0.2.7"} {
			w.envoyAllows(text)
		}
		w.configure(edgeDomain + "blocked: [{client: ann}, {client: free}, {ip: 192.0.2.0/24}]")
		entries := map[string]string{
			"ann": "client=ann", "plan=free,user=ann": "client=ann", "192.0.2.7": "ip=192.0.2.7", "remote_address=192.0.2.7": "ip=192.0.2.7",
		}
		for name, entry := range entries {
			if found := w.searchFor(name); found.BanEntry != entry || len(found.Blocks) != 1 || found.State != status.CustomerDenied {
				t.Errorf("%v: %s has %+v", names, name, found)
			}
		}
		if found := w.searchFor("plan=free"); found.CanBan || len(found.Blocks) > 0 {
			t.Errorf("%v: a plan has %+v", names, found)
		}
	}
}

func TestTheHiddenNameInABanFindsADeniedDescriptor(t *testing.T) {
	w := newWorld(t, rules.PlainNames, edgeDomain)
	for range 2 {
		w.answer(w.edgeCall("user=ann"))
	}
	w.must(w.resetTyped(typed("ann")))
	w.answer(w.edgeCall("user=ann"))
	found := w.find(key(counter.HideKey("ann")), limit.Request{})
	if !found.Known || len(found.Limits) != 1 || found.Limits[0].Used != 1 {
		t.Errorf("got %+v", found)
	}
}

func TestAnAddressCannotBeBannedIfEnvoySendsOnlyItsNetwork(t *testing.T) {
	const onlyNetworks = "domains: {edge: {descriptors: [{key: masked_remote_address, rate_limit: {unit: day, requests_per_unit: 1}}]}}"
	for file, canBan := range map[string]bool{onlyNetworks: false, edgeDomain: true} {
		w := newWorld(t, rules.PlainNames, file)
		w.answer(w.edgeCall("masked_remote_address=192.0.2.0/24"))
		found := w.searchFor("192.0.2.7")
		if found.CanBan != canBan || strings.Contains(found.BanRefusal, "192.0.2.0/24") == canBan {
			t.Errorf("got %+v, want CanBan %t", found, canBan)
		}
		alone := w.find(status.Subject{Kind: status.DescriptorSubject, Name: "192.0.2.7"}, limit.Request{})
		if !alone.Known || alone.BanRefusal != found.BanRefusal { // the command ban asks in this way first
			t.Errorf("the descriptors alone have %+v", alone)
		}
	}
}

func TestALookupNamesTheBanThatDeniesAUserOrAnOrganization(t *testing.T) {
	tests := []struct{ typed, entry, ban, call, neighbor string }{
		{"42", "client=42", `{client: "42"}`, "user=42;org=1", "user=7;org=42"},
		{"org=42", "account=42", `{account: "42"}`, "user=7;org=42", "user=42;org=1"},
		{"acme", "account=acme", `{account: acme}`, "org=acme", "user=acme"},
		{"org=big,user=ann", "client=ann", `{client: ann}`, "org=big,user=ann", "org=big,user=bob"},
		{"org=big,user=ann", "client=ann", `{account: big}`, "org=big,user=ann", "org=1,user=ann"},
	}
	for _, names := range allNames {
		for _, test := range tests {
			w := newWorld(t, names, edgeDomain)
			for _, text := range []string{"user=42", "org=42", "org=acme", "org=big,user=ann"} {
				w.answer(w.edgeCall(text))
			}
			w.configure(edgeDomain + "blocked: [" + test.ban + "]")
			found := w.searchFor(test.typed)
			if found.BanEntry != test.entry || len(found.Blocks) != 1 || found.Blocks[0].Account+found.Blocks[0].Client == "" {
				t.Errorf("%v: %s has %+v", names, test.typed, found)
			}
			if found.State != status.CustomerDenied {
				t.Errorf("%v: with %s, %s is %s", names, test.ban, test.typed, found.State)
			}
			if !w.answer(w.edgeCall(test.call)).Banned || w.answer(w.edgeCall(test.neighbor)).Banned {
				t.Errorf("%v: %s does not deny just %s", names, test.ban, test.call)
			}
		}
	}
}
