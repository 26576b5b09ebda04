package plan

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

func loadText(t *testing.T, text string, o accesslog.Options) *Traffic {
	t.Helper()
	file := accesslog.File{Name: "log", Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}
	traffic := must(Load(t.Context(), []accesslog.File{file}, o, func(string, int64, int64) {}))(t)
	t.Cleanup(traffic.Close)
	return traffic
}

const (
	commonLine   = `<ip> - - [<start clf>] "<method> <path>?q=1 HTTP/1.1" 200 12`
	combinedLine = commonLine + ` "-" "curl/8 (a: b | c)"`
	envoyLine    = `[<start iso>] "<method> <path> HTTP/1.1" 200 - `
	awsLine      = ` <ip>:2817 10.0.0.1:80 0.000 <s> 0.000 200 200 3 5 "<method> https://h:443<path> HTTP/1.1" "curl" - -`
	haproxyLine  = `<ip>:2817 [<start haproxy>] www~ api/s1 0/0/1/9/<ms> 200 12 - - ---- 1/1/0/0/0 0/0 `
	iisLine      = `<end date> <end time> 10.0.0.5 <method> <path> - 443 - <ip> curl+8 - 200 0 0 <ms>`
	cdnLine      = "<end date>\t<end time>\tFRA2\t12\t<ip>\t<method>\tcdn.example\t<path>\t200\t-\tcurl\t-\t-\tMiss\tid\th\thttps\t9\t<s>\t-\tTLSv1.3"
)

var logFormats = []struct{ name, header, line, pattern string }{
	{name: "common", line: commonLine},
	{name: "combined", line: combinedLine},
	{name: "nginx main", line: combinedLine + ` "-"`},
	{name: "vhost_common", line: "example.com " + commonLine},
	{name: "vhost_combined", line: "example.com:443 " + combinedLine},
	{name: "Traefik", line: combinedLine + ` 7 "r@file" "http://x" <ms>ms`},
	{name: "ingress-nginx", line: strings.Replace(combinedLine, "start", "end", 1) + ` 90 <s> [web-80] [] 10.0.0.1:80, 10.0.0.2:80 0, 12 0.1, 0.1 502, 200 id`},
	{name: "Envoy", line: envoyLine + `0 12 <ms> 8 "<ip>" "curl" "id" "h" "10.0.0.5:80"`},
	{name: "Istio", line: envoyLine + `via_upstream - "-" 0 12 <ms> 8 "-" "curl" "id" "h" "10.0.0.5:80" inbound|80|| 10.0.0.2:1 10.0.0.3:2 <ip:port> - default`},
	{name: "Istio", line: envoyLine + `"-" "-" 0 12 <ms> 8 "-" "curl" "id" "h" "10.0.0.5:80" inbound|80|| 10.0.0.2:1 10.0.0.3:2 <ip:port> -`},
	{name: "AWS ALB", line: `https <end iso> app/a/1` + awsLine + ` arn "Root=1" "d" "c" 0 <start iso> "forward"`},
	{name: "AWS ELB", line: `<start iso> my-lb` + awsLine},
	{name: "HAProxy", line: haproxyLine + `"<method> <path> HTTP/1.1"`},
	{name: "HAProxy", line: haproxyLine + `{h|curl 8} {} "<method> https://h<path> HTTP/2.0" 0/0/0/0/0 h/TLSv1.3/x`},
	{name: "IIS", line: iisLine},
	{name: "IIS W3C", line: iisLine, header: "#Software: Microsoft Internet Information Services 10.0\n#Date: 2025-10-10 00:00:00\n" +
		"#Fields: date time s-ip cs-method cs-uri-stem cs-uri-query s-port cs-username c-ip cs(User-Agent) cs(Referer) sc-status sc-substatus sc-win32-status time-taken"},
	{name: "CloudFront", line: cdnLine},
	{name: "CloudFront W3C", line: cdnLine, header: "#Version: 1.0\n#Fields: date time x-edge-location sc-bytes c-ip cs-method cs(Host) cs-uri-stem sc-status cs(Referer) " +
		"cs(User-Agent) cs-uri-query cs(Cookie) x-edge-result-type x-edge-request-id x-host-header cs-protocol cs-bytes time-taken x-forwarded-for ssl-protocol"},
	{name: "CloudFront JSON", line: `{"date":"<end date>","time":"<end time>","x-edge-location":"FRA2","c-ip":"<ip>","cs-method":"<method>","cs-uri-stem":"<path>","sc-status":"200","time-taken":"<s>"}`},
	{name: "Cloudflare JSON", line: `{"ClientIP":"<ip>","ClientRequestMethod":"<method>","ClientRequestURI":"<path>","EdgeEndTimestamp":<end unix>000000000,"EdgeResponseStatus":200,"EdgeStartTimestamp":<start unix>000000000}`},
	{name: "Google Cloud JSON", line: `{"httpRequest":{"latency":"<s>s","remoteIp":"<ip>","requestMethod":"<method>","requestUrl":"https://h<path>","status":200},"jsonPayload":{"statusDetails":"x"},"timestamp":"<start iso>"}`},
	{name: "Kong JSON", line: `{"client_ip":"<ip>","started_at":<start unix>000,"latencies":{"kong":1,"request":<ms>},"request":{"method":"<method>","uri":"<path>"},"response":{"status":200},"service":{"path":"/x"}}`},
	{name: "Caddy JSON", line: `{"ts":<end unix>.0,"request":{"client_ip":"<ip>","method":"<method>","uri":"<path>"},"duration":<s>,"status":200}`},
	{name: "Caddy JSON", line: "<end date> <end time>.000\tINFO\thttp.log.access\thandled request\t" + `{"request": {"remote_ip": "<ip>", "method": "<method>", "uri": "<path>"}, "duration": <s>, "status": 200}`},
	{name: "Traefik JSON", line: `{"ClientHost":"<ip>","DownstreamStatus":200,"Duration":<ms>000000,"RequestMethod":"<method>","RequestPath":"<path>","StartUTC":"<start iso>"}`},
	{name: "Envoy JSON", line: `{"start_time":"<start iso>","method":"<method>","path":"<path>","response_code":200,"duration":<ms>,"downstream_remote_address":"<ip:port>"}`},
	{name: "nginx JSON", line: `{"time_local": "<end clf>", "remote_addr": "<ip>", "request": "<method> <path> HTTP/1.1", "status": "200", "request_time": "<s>"}`},
	{name: "CSV", header: "timestamp,Client IP,method,URL,status,Duration (ms),agent", line: `<end iso>,<ip>,<method>,<path>,200,<ms>,"a, ""b"""`},
	{name: "CSV", header: "ip;date;time;request;status", line: `<ip>;<start date>;<start time>;<method> <path> HTTP/1.1;200`},
	{name: "CSV", header: "time\tip\tmethod\tpath\tstatus", line: "<start unix>\t<ip>\t<method>\t<path>\t200"},
	{name: "the pattern", pattern: `$time_iso8601 | $remote_addr | $request | $status`, line: `<start iso> | <ip> | <method> <path> HTTP/1.1 | 200`},
}

// wrapperTime differs from the times of all requests.
const wrapperTime = "2026-01-02T03:04:05.123456789Z"

func logWrappers() map[string]func(line string) string {
	quote := func(text string) string {
		quoted, _ := json.Marshal(text)
		return string(quoted)
	}
	docker := func(text string) string {
		return `{"log":` + quote(text) + `,"stream":"stdout","time":"` + wrapperTime + `"}`
	}
	all := map[string]func(string) string{
		"Docker":          func(l string) string { return docker(l + "\n") },
		"Docker and grep": func(l string) string { return "a-json.log:" + docker(l+"\r\n") },
		"Docker split":    func(l string) string { return docker("\n") + "\n" + docker(l[:9]) + "\n" + docker(l[9:]+"\n") },
		"CRI split": func(l string) string {
			return wrapperTime + " stdout P " + l[:9] + "\n" + wrapperTime + " stdout F " + l[9:]
		},
		"Fluent Bit":      docker,
		"journalctl JSON": func(l string) string { return `{"__REALTIME_TIMESTAMP":"1767323045000000","MESSAGE":` + quote(l) + `}` },
		"stern JSON":      func(l string) string { return `{"message":` + quote(l) + `,"podName":"web-0"}` },
		"rsyslog":         func(l string) string { return "Jan  2 03:04:05 web1 app: " + strings.ReplaceAll(l, "\t", "#011") },
	}
	for name, prefix := range map[string]string{
		"none":               "",
		"CRI":                wrapperTime + " stdout F ",
		"CRI and grep":       "/var/log/pods/a/0.log:" + wrapperTime + " stderr F ",
		"kubectl prefix":     "[pod/web-7d9/app] ",
		"kubectl timestamps": wrapperTime + " ",
		"kubectl both":       "[pod/web-7d9/app] " + wrapperTime + " ",
		"Compose":            "web-1  | ",
		"Compose in color":   "\x1b[36mweb_1 |\x1b[0m " + wrapperTime + " ",
		"stern":              "web-7d9 app ",
		"stern namespaces":   "prod web-7d9 istio-proxy ",
		"stern timestamps":   "web-7d9 app 01-02 03:04:05 ",
		"RFC 3164":           "<134>Jan  2 03:04:05 10.0.0.9 app[812]: ",
		"RFC 5424":           "<134>1 " + wrapperTime + ` web1 app 812 - [a b="c\] d"] `,
		"RFC 5424 no data":   "<134>1 " + wrapperTime + " web1 app - - - ",
		"syslog ISO":         "2026-01-02T03:04:05.009+01:00 web1.example.com app[812]: ",
		"journalctl full":    "Fri 2026-01-02 03:04:05 UTC web1 app[812]: ",
		"journalctl unix":    "1767323045.123456 web1 app[812]: ",
		"grep -H":            "access.log.1:",
		"grep -Hn":           "logs/access.log:12:",
	} {
		all[name] = func(line string) string { return prefix + line }
	}
	return all
}

// writeRequest fills in the placeholders of a line.
func writeRequest(line string, r accesslog.Request) string {
	pairs := []string{
		"<ip>", r.Address.String(), "<ip:port>", netip.AddrPortFrom(r.Address, 2817).String(), "<method>", r.Method, "<path>", r.Path,
		"<s>", fmt.Sprintf("%.3f", r.Duration.Seconds()), "<ms>", fmt.Sprint(r.Duration.Milliseconds()),
	}
	start := time.Unix(0, r.Time).UTC()
	for name, at := range map[string]time.Time{"<start ": start, "<end ": start.Add(r.Duration)} {
		pairs = append(pairs,
			name+"clf>", at.In(time.FixedZone("", 7200)).Format("02/Jan/2006:15:04:05 -0700"), name+"iso>", at.Format("2006-01-02T15:04:05.000Z"),
			name+"haproxy>", at.Format("02/Jan/2006:15:04:05.000"), name+"date>", at.Format(time.DateOnly),
			name+"time>", at.Format(time.TimeOnly), name+"unix>", fmt.Sprint(at.Unix()))
	}
	return strings.NewReplacer(pairs...).Replace(line)
}

func TestEveryFormatInEveryWrapperGivesTheSameResult(t *testing.T) {
	var requests []accesslog.Request
	addresses := []string{"2001:db8::1", "192.0.2.1", "fd00:1::", "192.0.2.1", "::1", "192.0.2.1"}
	for i := range 24 {
		requests = append(requests, accesslog.Request{
			Time: int64(midnight + time.Duration(i)*time.Second), Duration: time.Duration(1+i%3) * time.Second, Status: 200, Cost: -1,
			Address: netip.MustParseAddr(addresses[i%6]), Method: []string{"GET", "POST"}[i%2], Path: fmt.Sprint("/v1/users/", i),
		})
	}
	// In each of the two windows, 192.0.2.1 sends six requests and the others send two.
	set := parse(t, "tiers: {default: [{name: r, algorithm: fixed_window, limit: 2, window: 12s}]}")
	wrappers := logWrappers()
	wrapperNames := slices.Sorted(maps.Keys(wrappers))
	for i, format := range logFormats {
		lines := strings.FieldsFunc(format.header, func(c rune) bool { return c == '\n' })
		var want []string
		for _, r := range requests {
			lines = append(lines, writeRequest(format.line, r))
			if !strings.Contains(format.line, "s>") && !strings.Contains(format.line, "<end") {
				r.Duration = 0
			}
			want = append(want, fmt.Sprint(r))
		}
		oneWrapper := []string{wrapperNames[i%len(wrapperNames)]}
		for _, wrapper := range longtest.Size(oneWrapper, wrapperNames) {
			wrap := wrappers[wrapper]
			t.Run(format.name+"/"+wrapper, func(t *testing.T) {
				var text strings.Builder
				for _, line := range lines {
					text.WriteString(wrap(line) + "\n")
				}
				traffic := loadText(t, text.String(), accesslog.Options{Pattern: format.pattern})
				var got []string
				traffic.each(t.Context(), "", func(r *request) error {
					got = append(got, fmt.Sprint(r.Request))
					return nil
				})
				log := traffic.Log
				detected, _, _ := strings.Cut(log.Samples[0].Format, " inside ")
				if len(log.Unread)+len(log.Doubts) > 0 || len(log.Samples) != 1 || detected != format.name {
					t.Fatalf("read as %v, with %v and %v", log.Samples, log.Unread, log.Doubts)
				}
				if !slices.Equal(got, want) {
					t.Fatalf("got\n%v\nwant\n%v", got, want)
				}
				result := must(traffic.Replay(t.Context(), Question{Rules: set}))(t)
				if result.Clients != 4 || result.Refused != 8 || len(result.Top) != 1 || result.Top[0].Key != "ip:192.0.2.1" {
					t.Errorf("%d clients, %+v", result.Clients, result.Refusals)
				}
			})
		}
	}
}
