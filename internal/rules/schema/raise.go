package schema

import (
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// RaiseEntity is the kind under which a cluster stores a [Raise]. Raises are not part of a rule file.
const RaiseEntity EntityKind = "raise"

// MaxRaises is how many raises a cluster may have at one time.
const MaxRaises = 10_000

// Everyone takes the place of the customer in the name of a raise for everyone.
const Everyone = "everyone"

// A Raise gives one customer, or everyone, a higher limit for a while. It has exactly one of Client, Account, IP and
// Everyone.
type Raise struct {
	Client  string `json:"client,omitempty"` // a key, or its hashed name
	Account string `json:"account,omitempty"`
	IP      string `json:"ip,omitempty"`
	Rule    string `json:"rule"` // the name of a rule, of a rule's `counter`, or of a limit in code

	Limit  int64     `json:"limit"`
	Burst  int64     `json:"burst,omitempty"` // 0 lets the burst of a bucket grow in proportion to its limit
	Until  time.Time `json:"until"`
	Reason string    `json:"reason,omitempty"`
	Author string    `json:"author,omitempty"`

	Everyone bool `json:"everyone,omitempty"` // Rule is then a limit in code
}

// Name returns the raise's name in the admin API, such as "client=alice&rule=monthly" or "everyone&rule=login".
// In the values, & is written as %26 and % as %25.
func (r Raise) Name() string {
	customer := ListEntry{Client: r.Client, Account: r.Account, IP: r.IP}.Name()
	if r.Everyone {
		customer = Everyone
	}
	return customer + "&rule=" + nameEscaper.Replace(r.Rule)
}

// Expired reports whether the raise has ended at the given time.
func (r Raise) Expired(now time.Time) bool { return !now.Before(r.Until) }

// Entity returns the name under which the raise is stored, and its canonical body.
func (r Raise) Entity() (EntityName, []byte) {
	return EntityName{Kind: RaiseEntity, Name: storedName(r.Name())}, Encode(r)
}

const raiseExample = `{"limit":2000,"until":"2027-01-17T00:00:00Z"}`

// ReadRaiseName returns a Raise with the customer and the rule that a result of [Raise.Name] has. An IPv6 address
// stands for its network of ipv6Bits bits. The error is an *[Error].
func ReadRaiseName(name string, ipv6Bits int) (Raise, error) {
	r := &reader{file: string(RaiseEntity), json: true}
	fields := map[string]*document.Value{}
	parts := strings.Split(name, "&")
	for _, part := range parts {
		key, text, _ := strings.Cut(part, "=")
		fields[key] = &document.Value{Kind: document.Text, Text: nameUnescaper.Replace(text)}
	}
	var raise Raise
	switch {
	case len(parts) != 2 || fields["rule"] == nil:
		r.reportRaiseName()
	case slices.Contains(parts, Everyone):
		raise.Everyone = true
	case fields["client"] != nil:
		raise.Client = r.readClientKey(fields["client"], "client")
	case fields["account"] != nil:
		raise.Account = r.readAccountName(fields["account"], "account")
	case fields["ip"] != nil:
		raise.IP = r.readRaisedAddress(fields["ip"], ipv6Bits)
	default:
		r.reportRaiseName()
	}
	if r.found == 0 {
		raise.Rule = r.readRaisedRule(fields["rule"])
	}
	if r.found > 0 {
		return Raise{}, r.err()
	}
	return raise, nil
}

func (r *reader) reportRaiseName() {
	r.report(document.Position{}, "name", "is not valid; write client=KEY, account=NAME, ip=ADDRESS or everyone, followed by &rule=NAME")
}

func (r *reader) readRaisedAddress(v *document.Value, ipv6Bits int) string {
	network, ok := address.ParsePrefix(address.CutKeyPrefix(v.Text))
	bits := 32
	if network.Addr().Is6() {
		bits = ipv6Bits
	}
	if !ok || network.Bits() < bits {
		r.report(v.At, "ip", "%.64q is not the address of one client; write it like 192.0.2.1", v.Text)
		return ""
	}
	client, _ := network.Addr().Prefix(bits) // no error: bits fits the address
	return client.Addr().String()
}

// readRaisedRule accepts more than the names of rules, because the names of Envoy's limits may be any text.
func (r *reader) readRaisedRule(v *document.Value) string {
	if v.Text == "" {
		r.report(v.At, "rule", "is empty; give the name of a rule or of a limit in code")
	} else if problem := clientProblem(v.Text); problem != "" {
		r.report(v.At, "rule", "%s", problem)
	}
	return v.Text
}

// ReadRaiseBody completes a result of [ReadRaiseName] with the body of a request. The error is an *[Error].
func ReadRaiseBody(raise Raise, body []byte) (Raise, error) {
	r := &reader{file: string(RaiseEntity), json: true}
	v := r.parseJSON(body, document.MaxEntityValues)
	if r.found > 0 {
		return Raise{}, r.err()
	}
	fields, isObject := r.entries(v, "", raiseExample)
	fields = slices.DeleteFunc(slices.Clone(fields), func(f document.Member) bool { return f.Value.Kind == document.Null })
	for _, f := range fields {
		r.readRaiseField(&raise, f)
	}
	for _, required := range []string{"limit", "until"} {
		if isObject && !slices.ContainsFunc(fields, func(f document.Member) bool { return f.Key == required }) {
			r.report(v.At, required, "is missing; write the raise like %s", raiseExample)
		}
	}
	if r.found > 0 {
		return Raise{}, r.err()
	}
	return raise, nil
}

func (r *reader) readRaiseField(raise *Raise, f document.Member) {
	switch f.Key {
	case "limit":
		raise.Limit = r.readRaisedNumber(f)
	case "burst":
		raise.Burst = r.readRaisedNumber(f)
	case "until":
		raise.Until = r.readTime(f.Value, f.Key)
	case "reason":
		if !f.Value.IsBlank() {
			raise.Reason = r.readReason(f.Value, f.Key)
		}
	default:
		r.report(f.At, f.Key, "unknown field; expected one of: limit, burst, until, reason")
	}
}

func (r *reader) readRaisedNumber(f document.Member) int64 {
	n, ok := r.integer(f.Value, f.Key)
	if ok && (n < 1 || n >= limit.MaxLimit) {
		r.report(f.Value.At, f.Key, "is %d; it must be an integer from 1 to %d", n, int64(limit.MaxLimit)-1)
	}
	return n
}
