package gate

import (
	"encoding/json"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// platformCases is sdk/testdata/platforms.json, which explains the fields.
type platformCases struct {
	Visitor, Forged string
	Cases           []platformCase
}

type platformCase struct {
	Row, Variant, Behind string
	Ranges               []string
	Settings             platformSettings
	Peer                 string
	Headers              map[string]string
}

type platformSettings struct {
	TrustedProxies []string `json:"trusted_proxies"`
	ClientIPHeader string   `json:"client_ip_header"`
	ProxyCount     int      `json:"proxy_count"`
}

func readPlatformCases(t *testing.T) platformCases {
	data, err := os.ReadFile("../../../sdk/testdata/platforms.json")
	if err != nil {
		t.Fatal(err)
	}
	var file platformCases
	if err := json.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	return file
}

// readPlatformTable returns the settings in each row of the manual's table.
func readPlatformTable(t *testing.T) map[string]platformSettings {
	page, err := os.ReadFile("../../../docs/reference/identity.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(page), "| In front of your service |")
	if !found {
		t.Fatal("the page has no table of platforms")
	}
	table, _, _ = strings.Cut(table, "\n\n")
	code := regexp.MustCompile("`([^`]+)`")
	rows := make(map[string]platformSettings)
	for _, line := range strings.Split(table, "\n")[2:] {
		cells := strings.Split(line, "|")
		var settings platformSettings
		for _, match := range code.FindAllStringSubmatch(cells[2], -1) {
			settings.TrustedProxies = append(settings.TrustedProxies, match[1])
		}
		name, value, _ := strings.Cut(strings.Trim(cells[3], " `"), ": ")
		switch name {
		case "client_ip_header":
			settings.ClientIPHeader = value
		case "proxy_count":
			settings.ProxyCount, _ = strconv.Atoi(value)
		}
		rows[strings.TrimSpace(cells[1])] = settings
	}
	return rows
}

func TestThePlatformCasesHaveTheSettingsOfTheManual(t *testing.T) {
	cases := readPlatformCases(t).Cases
	rows := readPlatformTable(t)
	for _, c := range cases {
		want := rows[c.Row]
		want.TrustedProxies = slices.Concat(want.TrustedProxies, rows[c.Behind].TrustedProxies, c.Ranges)
		if !reflect.DeepEqual(c.Settings, want) {
			t.Errorf("%s: the case has %+v, and the manual has %+v", c.Row, c.Settings, want)
		}
	}
	for row := range rows {
		if !slices.ContainsFunc(cases, func(c platformCase) bool { return c.Row == row }) {
			t.Errorf("%s: the row has no case", row)
		}
	}
}

func TestEachPlatformGivesTheVisitorsAddress(t *testing.T) {
	file := readPlatformCases(t)
	for _, c := range file.Cases {
		s := c.Settings
		id, err := NewIdentity(IdentityConfig{TrustedProxies: s.TrustedProxies, ClientIPHeader: s.ClientIPHeader, ProxyCount: s.ProxyCount})
		if err != nil {
			t.Fatalf("%s: %v", c.Row, err)
		}
		r := &http.Request{RemoteAddr: c.Peer, Header: http.Header{}}
		for name, value := range c.Headers {
			r.Header.Set(name, value)
		}
		forged := r.Clone(t.Context())
		forged.Header.Set(forwardedFor, strings.TrimSuffix(file.Forged+", "+r.Header.Get(forwardedFor), ", "))
		for _, r := range []*http.Request{r, forged} {
			got := id.clientAddress(r, ViaMiddleware, "/")
			if got.addr.String() != file.Visitor || !got.found {
				t.Errorf("%s (%s%s) with %v: got %+v, want %s", c.Row, c.Variant, c.Behind, r.Header, got, file.Visitor)
			}
		}
	}
}
