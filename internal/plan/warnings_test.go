package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
)

func TestWarnings(t *testing.T) {
	type options = accesslog.Options
	// In the members, <n> takes n different values.
	for _, test := range []struct {
		members string
		options options
		want    string
	}{
		{`"ip":"192.0.2.<20>"`, options{}, ""},
		{`"ip":"10.0.0.<20>"`, options{}, ""},
		{`"remote_addr":"192.0.2.<20>","x_forwarded_for":"192.0.2.<20>"`, options{}, ""},
		{`"ip":"10.0.0.1","key":"k<20>"`, options{Client: "key"}, ""},
		{`"x_forwarded_for":"192.0.2.<20>, 10.0.0.1"`, options{SkipProxies: 1}, ""},
		{`"x_forwarded_for":"192.0.2.<20>, 10.0.0.1"`, options{}, "--address x_forwarded_for --skip-proxies 1."},
		{`"remote_addr":"198.51.100.<20>","x_forwarded_for":"192.0.2.<20>"`, options{}, "--address x_forwarded_for."},
		{`"ip":"198.51.100.<20>","req":{"headers":{"x-forwarded-for":"192.0.2.<20>"}}`, options{}, "--address req_headers_x_forwarded_for."},
		{`"ip":"198.51.100.<20>","req":{"headers":{"x-forwarded-for":"192.0.2.<20>"}}`, options{Address: "X-Forwarded-For"}, ""},
		{`"ip":"198.51.100.<20>","cf_connecting_ip":"192.0.2.<20>"`, options{}, "--address cf_connecting_ip."},
		{`"remote_addr":"198.51.100.<20>","client_ip":"192.0.2.<20>"`, options{}, "--address client_ip."},
		{`"client_ip":"198.51.100.<20>","visitor":"192.0.2.<20>"`, options{Address: "visitor"}, ""},
		{`"ip":"173.245.48.<20>"`, options{}, "Cloudflare"},
		{`"ip":"173.245.48.<20>","key":"k<20>"`, options{Client: "key"}, ""},
		{`"key":"\\N"`, options{Client: "key"}, "placeholder"},
		{`"remote_addr":"192.0.2.<20>","client_ip":"10.0.0.1"`, options{}, ""},
		{`"x_forwarded_for":"173.245.48.1","cf_connecting_ip":"192.0.2.<20>"`, options{Address: "CF-Connecting-IP"}, ""},
		{`"ip":"198.51.100.<20>","forwarded":"true","x_real_ip":"192.0.2.<20>"`, options{}, "--address x_real_ip."},
		{`"ip":"198.51.100.1","x_real_ip":"198.51.100.1","xff":"192.0.2.<20>, 198.51.100.1"`, options{}, "--address xff --skip-proxies 1."},
		{`"ip":"198.51.100.<20>","request_Forwarded":"for=192.0.2.<20>"`, options{}, "--address request_forwarded."},
		{`"key":"Basic ***"`, options{Client: "key"}, "placeholder"},
		{`"ip":"192.0.2.<2>"`, options{}, "4 clients or fewer"},
		{`"ip":"10.0.0.<8>"`, options{}, "a few private addresses"},
		{`"ip":"0.0.0.0"`, options{}, "placeholder"},
		{`"key":"Bearer [REDACTED]"`, options{Client: "key"}, "placeholder"},
		{`"key":"same"`, options{Client: "key"}, "--client"},
		{`"key":"k<100>"`, options{Client: "key"}, "a different client"},
		{`"ip":"192.0.2.<20>","request_time":250.125`, options{}, "--duration-unit"},
	} {
		var log strings.Builder
		for i := range 100 {
			members := test.members
			for _, n := range []int{2, 8, 20, 100} {
				members = strings.ReplaceAll(members, fmt.Sprintf("<%d>", n), fmt.Sprint(i%n))
			}
			fmt.Fprintf(&log, `{"ts":1760097336,"method":"GET","path":"/",%s}`+"\n", members)
		}
		got := strings.Join(loadText(t, log.String(), test.options).Warnings, "\n")
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", test.members, got, test.want)
		}
	}
}

func TestWarningsAboutOtherFields(t *testing.T) {
	const line = `198.51.100.1 - - [10/Oct/2025:13:55:36 +0200] "GET / HTTP/1.1" 200 1 "-" "curl"`
	for log, want := range map[string]string{
		line + ` 0.086 "192.0.2.1"`:      "--format",
		"192.0.2.1 " + line:              "--address host",
		line + "\nhello\nworld":          "Most lines were skipped",
		"time,ip,path\n1760097336,::1,/": "--method",
		"time,ip\n" + strings.Repeat("1760097300,::1\n1760097360,::1\n", 10): "whole minutes",
	} {
		if got := loadText(t, log, accesslog.Options{}).Warnings; !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("%s: got %q, want %q", log, got, want)
		}
	}
}
