package accesslog

import (
	"fmt"
	"testing"
	"time"
)

// pastedPatterns has patterns as they appear in configuration files, and the same request in each.
var pastedPatterns = map[string]string{
	`$msec $duration_ms $remote_addr $method $url $status`:                                    "1760097336.000      0 192.0.2.1/32 GET    example.com/a 200",
	`log-format '{"c":"%ci","t":%Ts,"m":"%HM","u":"%[capture.req.uri,json(utf8s)]","s":%ST}'`: `{"c":"192.0.2.1","t":1760097336,"m":"GET","u":"\/a?x=1","s":200}`,
	`log-format "%{+Q}o %ci %Ts %hr %hs %r %ST"`:                                              `"192.0.2.1" 1760097336 "{a|b}" "GET /a HTTP/1.1" 200`,
	"combined": combined,
	"log_format main '$remote_addr - $remote_user [$time_local] ' # who's there\n   '\"$request\" $status';":                                  clf,
	`'$remote_addr $time_local ' "$host $request $status"`:                                                                                    `192.0.2.1 10/Oct/2025:13:55:36 +0200 h GET /a HTTP/1.1 200`,
	`"$remote_addr" "$msec" "$request" "$status"`:                                                                                             `"192.0.2.1" "1760097336.000" "GET /a HTTP/1.1" "200"`,
	`$msec $upstream_addr $remote_addr $request_method $scheme://$host$uri$is_args$args $status`:                                              `1760097336 10.0.0.1:80, 10.0.0.2:80 : 10.0.0.3:80 192.0.2.1 GET https://h/a?b 200`,
	`$date\t$time\t$remote_addr\t$request\t$status`:                                                                                           "2025-10-10\t11:55:36\t192.0.2.1\tGET /a\t200",
	`$prefix stdout F $remote_addr - $remote_user [$time_local] "$request" $status`:                                                           "2026-01-01T00:00:00Z stdout F " + clf,
	"log_format j escape=json '{\"t\":\"$msec\",'\n'\"a\":\"$remote_addr\",\"r\":\"$request\",\"s\":$status}';":                               `{"t":"1760097336.000","a":"192.0.2.1","r":"GET /a HTTP/1.1","s":200}`,
	`LogFormat "%h %l %u %t \"%r\" %>s %b" common`:                                                                                            clf,
	`CustomLog ${APACHE_LOG_DIR}/a.log "%{X-Forwarded-For}i %h %t %m %U%q %>s" env=!quiet`:                                                    `10.0.0.1, 10.0.0.2 192.0.2.1 [10/Oct/2025:13:55:36 +0200] GET /a?b 200`,
	`%{%m/%d/%y %T}t.%{msec_frac}t %{%z}t %a "%r" %s (%{ratio}n%%)`:                                                                           `10/10/25 13:55:36.000 +0200 192.0.2.1 "GET /a HTTP/1.1" 200 (5%)`,
	`%{sec}t.%{usec_frac}t %a "%r" %s`:                                                                                                        `1760097336.000000 192.0.2.1 "GET /a HTTP/1.1" 200`,
	`log-format "%ci:%cp [%tr] %ST %hr %{+Q}r"`:                                                                                               `192.0.2.1:5 [10/Oct/2025:11:55:36.000] 200 "GET /a HTTP/1.1"`,
	`log-format %{+Q}o\ %{-Q}ci\ %Ts.%ms\ %r\ %ST\ %[req.hdr(host)]`:                                                                          `192.0.2.1 1760097336.000 "GET /a HTTP/1.1" 200 "h"`,
	`inline_string: "%START_TIME(%d-%m-%Y %H:%M:%S.%3f)% %DOWNSTREAM_REMOTE_ADDRESS% \"%REQ(:METHOD)% %REQ(:PATH)%\" %RESPONSE_CODE%\n"`:      `10-10-2025 11:55:36.000 192.0.2.1:5 "GET /a" 200`,
	"accessLogFormat: >\n  [%START_TIME%] %REQ(X-FORWARDED-FOR)%\n  %REQ(:METHOD)% %PATH% %RESPONSE_CODE%":                                    `[2025-10-10T11:55:36Z] 192.0.2.1 GET /a 200`,
	"json_format:\n  t: \"%START_TIME%\"\n  a: \"%DOWNSTREAM_REMOTE_ADDRESS%\"\n  m: '%REQ(:METHOD)%'\n  p: '%PATH%'\n  s: '%RESPONSE_CODE%'": `{"s":200,"p":"/a","m":"GET","a":"192.0.2.1:5","t":"2025-10-10T11:55:36Z"}`,
}

func TestPatternsWorkAsPasted(t *testing.T) {
	for pattern, line := range pastedPatterns {
		got, _, err := read(t, Options{Pattern: pattern}, line)
		if err != nil || got[0].String() != `11:55:36+0s 192.0.2.1 "" GET /a 200 cost -1 []` {
			t.Errorf("%s: %v, %v", pattern, got, err)
		}
	}
}

func TestSpellingsOfATime(t *testing.T) {
	berlin, _ := time.LoadLocation("Europe/Berlin")
	for _, text := range []string{
		"1760097336", "1760097336000", "1760097336000000000", "1.760097336e+09", "20251010135536", "20251010T115536Z",
		"2025-10-10T11:55:36Z", "2025-10-10 11:55:36+00", "2025-10-10 13:55:36,000", "2025-10-10 11:55:36.000 UTC",
		"2025-10-10 06:55:36 -0500 CDT", "2025-10-10 13:55:36 CEST", "2025/10/10 13:55:36", "10.10.2025 13:55:36",
		"[10/Oct/2025:11:55:36 +0000]", "Fri, 10 Oct 2025 11:55:36 GMT", "Fri Oct 10 13:55:36 2025", "Oct 10, 2025 @ 13:55:36.000",
		"Oct 10, 2025 1:55:36 PM", "2025-10-10T12:55:36+01:00[Europe/London]", "Fri Oct 10 2025 12:55:36 GMT+0100",
	} {
		for pattern, line := range map[string]string{"": `{"time":%q,"ip":"::1","path":"/"}`, "$time $remote_addr $uri": "%s ::1 /"} {
			got, _, err := read(t, Options{Zone: berlin, Pattern: pattern}, fmt.Sprintf(line, text))
			if err != nil || got[0].Time != 1760097336e9 {
				t.Errorf("%s with the pattern %q: %v, %v", text, pattern, got, err)
			}
		}
	}
}

func TestTheUnitOfADurationIsNeverAssumed(t *testing.T) {
	const unknown, quarter = 0, 250 * time.Millisecond
	for members, want := range map[string]time.Duration{
		`"duration":250`: unknown, `"duration":0.25`: unknown, `"request_time":250`: unknown, `"time_taken":250`: unknown,
		`"duration":250,"response_code":200`: unknown, `"duration":250,"request":{"client_ip":"::1"}`: unknown,
		`"duration":"250 ms"`: quarter, `"durationMs":250`: quarter, `"request_time":"0.250"`: quarter,
	} {
		got, s, err := read(t, Options{}, `{"ts":1760097336,"ip":"::1","path":"/",`+members+"}")
		if err != nil || got[0].Duration != want || got[0].Time != 1760097336e9-int64(want) || (len(s.Doubts) == 1) != (want == unknown) {
			t.Errorf("%s: %v, %+v, %v", members, got, s, err)
		}
	}
}

func TestAShortRequestStaysInTheSecondThatWasLogged(t *testing.T) {
	got, _, err := read(t, Options{}, combined+" 90 0.004 [web-80] []")
	if err != nil || got[0].Time != 1760097336e9 || got[0].Duration != 4*time.Millisecond {
		t.Errorf("%v, %v", got, err)
	}
}

func TestSkippingProxies(t *testing.T) {
	for _, list := range []string{
		`"198.51.100.1, 192.0.2.1, 10.0.0.1"`, `"unknown,+192.0.2.1:5,+10.0.0.1"`, `"::1,%20192.0.2.1,%2010.0.0.1"`,
		`["::1, 192.0.2.1","10.0.0.1"]`, `"for=\"192.0.2.1:5\";proto=https, for=10.0.0.1"`, `"192.0.2.1"`,
	} {
		got, s, err := read(t, Options{SkipProxies: 1}, `{"ts":1760097336,"remote_addr":"::1","path":"/","x_forwarded_for":`+list+"}")
		if err != nil || got[0].Address.String() != "192.0.2.1" || (len(s.Doubts) == 1) != (list == `"192.0.2.1"`) {
			t.Errorf("%s: %v, %+v, %v", list, got, s, err)
		}
	}
}

func TestAKeyIsNotTakenForAPrefix(t *testing.T) {
	for start, want := range map[string]string{
		"acme.com:alice": "acme.com:alice", "acme corp ltd": "acme corp ltd", "42:alice": "42:alice", "org: alice": "org: alice",
		"access.log:alice": "alice", "web-1 | alice": "alice", "web-7d9c6b-x2x4z app alice": "alice",
		"blog:alice": "blog:alice", "nginx | alice": "alice",
		"prod web-0 app alice": "alice", "Jan  2 03:04:05 web1 app: alice": "alice",
	} {
		uncertain := start == want || start == "prod web-0 app alice"
		got, s, err := read(t, Options{Pattern: "$key|$msec", Client: "key"}, start+"|1760097336")
		if err != nil || got[0].Key != want || (len(s.Doubts) == 1) != uncertain {
			t.Errorf("%s: %v, %+v, %v", start, got, s, err)
		}
	}
}

func TestTheRightFieldWins(t *testing.T) {
	for members, o := range map[string]Options{
		`"@timestamp":1760097999,"timestamp":1760097336,"request":"PUT /a"`:                   {},
		`"timestamp":1760097999,"@timestamp":1760097336,"request":"PUT /a"`:                   {Time: "@timestamp"},
		`"@timestamp":1760097999,"time":1760097336,"path":"/a.log.1","verb":"PUT","uri":"/a"`: {},
		`"@timestamp":1760097336,"timestamp":"Oct 10 11:55:36","request":"PUT /a"`:            {},
		`"ts":1760097336,"method":"PUT","path":"/a","request":"next=/home"`:                   {},
		`"date":1760097999,"@timestamp":1760097337,"request_time":1.000,"request":"PUT /a"`:   {},
		`"request_time":1760097338,"duration_ms":2000,"request":"PUT /a"`:                     {},
		`"ts":1760097338,"request_time":2000000000,"request":"PUT /a"`:                        {DurationUnit: time.Nanosecond},
		`"request_time":"2025-10-10T11:55:38Z","latency":2000,"request":"PUT /a"`:             {DurationUnit: time.Millisecond},
		`"ts":1760097338,"request_time":1760097338,"latency":2000,"request":"PUT /a"`:         {DurationUnit: time.Millisecond},
		`"@timestamp":1760097999,"request_time":"2025-10-10T11:55:36Z","request":"PUT /a"`:    {},
		`"@timestamp":1760097338,"request_time":2000000000,"request":"PUT /a"`:                {DurationUnit: time.Nanosecond},
		`"received":512,"time":"12.345678ms","datetime":1760097336,"request":"PUT /a"`:        {},
		`"date":"2025-10-10T11:55:36Z","request_time":"0:00:00.123000","request":"PUT /a"`:    {},
		`"@timestamp":1760097999,"request_time":1760097336000,"request":"PUT /a"`:             {},
		`"date":1760097336,"request_time":12000000000,"request":"PUT /a"`:                     {},
		`"started_at":1760090000,"time":1760097336,"request":"PUT /a"`:                        {},
		`"time":1760097999,"started_at":1760097336,"latencies":{"kong":1},"request":"PUT /a"`: {},
		`"ts":1760097336,"path":"/var/log/access.log","verb":"PUT","request":"/a"`:            {},
		`"ts":1760097336,"myverb":"GET","my_verb":"PUT","request":"POST /a"`:                  {Method: "my_verb"},
		`"request_time":"2025-10-10T11:55:38Z","duration_ms":2000,"request":"PUT /a"`:         {},
	} {
		got, _, err := read(t, o, `{"ip":"::1",`+members+"}")
		if err != nil || got[0].Time != 1760097336e9 || got[0].Method != "PUT" || got[0].Path != "/a" {
			t.Errorf("%s: %v, %v", members, got, err)
		}
	}
}

func TestAKeyThatMayIncludeAnotherFieldIsReported(t *testing.T) {
	for _, test := range []struct {
		pattern, line string
		reported      bool
	}{
		{" $key", " alice 0.004", true},
		{"|$key", "|alice|0.004", true},
		{" $http_user_agent $key $status", " Mozilla/5.0 (X11) alice 200", true},
		{" $key", " Bearer alice 0.004", true},
		{" $key", " Bearer alice", false},
		{"|$key", "|acme corp", false},
		{` "$key"`, ` "acme corp" 0.004`, false},
	} {
		_, s, err := read(t, Options{Pattern: "$msec" + test.pattern, Client: "key"}, "1760097336"+test.line)
		if err != nil || (len(s.Doubts) == 1) != test.reported {
			t.Errorf("%s: %+v, %v", test.line, s, err)
		}
	}
}
