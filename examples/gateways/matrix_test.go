package gateways

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// How a way of counting is told to identify clients.
const (
	byDefault = "default" // the way's default options
	byName    = "name"    // the name that the request has
	by64      = "64"      // the IPv6 network of this size
	by56      = "56"
)

// A visitor sends requests from its addresses in turn.
type visitor struct {
	name string // empty if it has none
	from []string
}

func anonymous(addresses ...string) visitor { return visitor{from: addresses} }

// A kind is a client, what support types for it, and the neighbor that is most easily mistaken for it.
type kind struct {
	name, by, typed  string
	client, neighbor visitor
}

// named returns a kind whose client and neighbor share an address.
func named(name, address, client, neighbor string) kind {
	return kind{name, byName, client, visitor{client, []string{address}}, visitor{neighbor, []string{address}}}
}

func kinds() []kind {
	return []kind{
		{"IPv4", byDefault, "203.0.113.7", anonymous("203.0.113.7"), anonymous("203.0.113.70")},
		{"IPv6", byDefault, "2001:DB8:1:1FF:0:0:0:7", anonymous("2001:db8:1:1ff::7"), anonymous("2001:db8:1:200::7")},
		{"IPv6-64", by64, "2001:db8:2:105::8", anonymous("2001:db8:2:105::7", "2001:db8:2:105::8"), anonymous("2001:db8:2:104::8")},
		{"IPv6-56", by56, "2001:db8:3:1ff::8", anonymous("2001:db8:3:105::7", "2001:db8:3:1ff::8"), anonymous("2001:db8:3:200::8")},
		{"mapped", byDefault, "203.0.113.8", anonymous("::ffff:203.0.113.8"), anonymous("::ffff:203.0.113.80")},
		{"typed-as-mapped", byDefault, "::ffff:203.0.113.9", anonymous("203.0.113.9"), anonymous("203.0.113.90")},
		{"NAT64", byDefault, "203.0.113.10", anonymous("64:ff9b::cb00:710a"), anonymous("64:ff9b::cb00:710b")},
		named("API-key", "198.51.100.1", "sk_test_4eC39HqLyjWDarjtT1", "sk_test_4eC39HqLyjWDarjtT12"),
		named("URL", "198.51.100.2", "https://example.com/a%20b?c=d&e=f#g", "https://example.com/a%20b?c=d&e=f#g/h"),
		named("Base64", "198.51.100.3", "q+7/Zm9v/YmFyMQ==", "Q+7/Zm9v/YmFyMQ=="),
		named("email", "198.51.100.4", "ann+shop@example.com", "ann@example.com"),
		named("spaces", "198.51.100.5", " ann lee ", "ann lee"),
	}
}

// TestMatrix checks that support can find, reset, ban and unban every kind of client in every way of counting.
func TestMatrix(t *testing.T) {
	needReal(t)
	for _, family := range families() {
		t.Run(family.name, func(t *testing.T) {
			t.Parallel()
			for _, w := range family.ways(t) {
				t.Run(w.name, func(t *testing.T) { testWay(t, &w) })
			}
		})
	}
}

func testWay(t *testing.T, w *way) {
	l := newLand(t)
	usual, wide := w.start(t, l, by64), w.start(t, l, by56)
	for _, k := range kinds() {
		t.Run(k.name, func(t *testing.T) {
			if reason := w.cannot[k.name]; reason != "" {
				t.Skip(reason)
			}
			if w.repeatsDenials {
				t.Parallel() // the cells wait together
			}
			c := cell{t: t, way: w, kind: k, deployment: usual, proxy: clientAt(t, l.proxy)}
			if k.by == by56 {
				c.deployment = wide
			}
			c.play()
		})
	}
}

// A cell is one kind of client in one way of counting.
type cell struct {
	t     *testing.T
	way   *way
	kind  kind
	proxy *client
	deployment
}

func (c *cell) play() {
	client, neighbor := c.kind.client, c.kind.neighbor
	c.visit("the client within its limit", client, limited, http.StatusOK)
	c.visit("the client over its limit", client, 1, http.StatusTooManyRequests)
	c.visit("the neighbor of a denied client", neighbor, limited-2, http.StatusOK)
	if c.t.Failed() {
		return
	}
	if !c.way.onlyDelays {
		c.checkTop()
	}
	c.checkUsage()

	c.command("reset")
	c.readmit("the client after a reset")

	c.command("ban")
	c.visit("the banned client", client, len(client.from), http.StatusTooManyRequests)
	c.visit("the neighbor of a banned client", neighbor, 1, http.StatusOK)

	c.command("unban")
	c.readmit("the unbanned client")
	c.visit("the neighbor's last allowed request", neighbor, 1, http.StatusOK)
	c.visit("the neighbor, whom nobody has reset", neighbor, 1, http.StatusTooManyRequests)
}

func (c *cell) visit(who string, v visitor, times, want int) {
	c.t.Helper()
	for i := range times {
		if err := c.send(v.name, v.from[i%len(v.from)], want); err != nil {
			c.t.Errorf("%s, request %d: %v", who, i+1, err)
			return
		}
	}
}

// readmit checks that the client is allowed again from each of its addresses.
func (c *cell) readmit(who string) {
	c.t.Helper()
	client := c.kind.client
	if !c.way.repeatsDenials {
		c.visit(who, client, len(client.from), http.StatusOK)
		return
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
	defer cancel()
	for _, from := range client.from {
		err := launch.Await(ctx, func(context.Context) error { return c.send(client.name, from, http.StatusOK) })
		if err != nil {
			c.t.Errorf("%s: %v", who, err)
		}
	}
}

// send makes a request as a load balancer would forward it. The name is both in a header and in the query.
func (c *cell) send(name, from string, want int) error {
	query := url.Values{"way": {c.way.name}, "node": {c.node}, "by": {c.kind.by}}
	headers := []string{"X-Forwarded-For: " + from}
	if name != "" {
		query.Set("name", name)
		headers = append(headers, "X-API-Key: "+name)
	}
	a := c.proxy.get(c.t, c.url+"/?"+query.Encode(), headers...)
	if a.status != want {
		return fmt.Errorf("got status %d from %s, want %d: %.200s", a.status, from, want, a.body)
	}
	return nil
}

// ringlimit runs a command against the admin port, and returns its output.
func (c *cell) ringlimit(args ...string) []byte {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), program(c.t), append(args, "--admin", c.node+":"+adminPort)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		c.t.Errorf("ringlimit %q: %v: %s", args, err, &stderr)
	}
	return output
}

func (c *cell) command(name string) {
	c.t.Helper()
	c.t.Logf("%s %q: %s", name, c.kind.typed, bytes.TrimSpace(c.ringlimit(name, c.kind.typed)))
}

func (c *cell) read(result any, args ...string) {
	c.t.Helper()
	output := c.ringlimit(append(args, "--output", "json")...)
	if err := json.Unmarshal(output, result); err != nil {
		c.t.Fatalf("ringlimit %q: %v", args, err)
	}
}

func (c *cell) checkTop() {
	c.t.Helper()
	var top struct {
		Refused []struct{ Subject struct{ Kind, Name string } }
	}
	c.read(&top, "top")
	for _, row := range top.Refused {
		name := row.Subject.Name
		if row.Subject.Kind == "descriptor" {
			_, name, _ = strings.Cut(name, "=")
		}
		if c.kind.isCalled(name) {
			return
		}
	}
	c.t.Errorf("top does not list the client as denied: %q", top.Refused)
}

// isCalled reports whether a name stands for the client, and not for its neighbor.
func (k *kind) isCalled(name string) bool {
	if k.by == byName {
		hash := sha256.Sum256([]byte("ringlimit key " + k.typed))
		return name == k.typed || strings.HasPrefix(name, "~"+base64.RawURLEncoding.EncodeToString(hash[:12]))
	}
	text, _, _ := strings.Cut(name, "/")
	shown, err := netip.ParseAddr(text)
	if err != nil {
		return false
	}
	address := netip.MustParseAddr(k.typed).Unmap()
	if address.Is4() {
		return shown == address || shown == netip.MustParseAddr(k.client.from[0])
	}
	return netip.PrefixFrom(address, 56).Contains(shown)
}

func (c *cell) checkUsage() {
	c.t.Helper()
	type row struct {
		Rule                         string
		Limit, Used, Over, Remaining int
	}
	var usage struct{ Limits []row }
	c.read(&usage, "usage", c.kind.typed)
	var used []row
	for _, r := range usage.Limits {
		isBlock := strings.HasSuffix(r.Rule, " block")
		if r.Used > 0 && !isBlock {
			r.Rule = ""
			used = append(used, r)
		}
	}
	want := row{Limit: limited, Used: limited}
	if c.way.countsDenials {
		want.Over = 1
	}
	if c.way.onlyDelays && len(used) == 1 {
		want = row{Limit: used[0].Limit, Used: limited + 1, Remaining: used[0].Limit - limited - 1}
	}
	if len(used) != 1 || used[0] != want {
		c.t.Errorf("usage %q shows %+v as used, want only %+v", c.kind.typed, used, want)
	}
}
