package accesslog

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/fstest"
	"time"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/transform"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

func read(t testing.TB, o Options, texts ...string) (all []Request, s *Summary, err error) {
	var files []File
	for i, text := range texts {
		files = append(files, File{fmt.Sprint("log", i), func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }})
	}
	s, err = Read(t.Context(), files, o, func(at int64, record []byte) error {
		all = append(all, Request{})
		all[len(all)-1].Decode(at, record)
		return nil
	})
	return all, s, err
}

func (r Request) String() string {
	return fmt.Sprintf("%s+%v %v %q %s %s %d cost %d %s%v", time.Unix(0, r.Time).UTC().Format("15:04:05.999999"), r.Duration, r.Address, r.Key, r.Method, r.Path, r.Status, r.Cost, r.Tier, r.Attributes)
}

const (
	clf       = `192.0.2.1 - al [10/Oct/2025:13:55:36 +0200] "GET /a?key=k%201 HTTP/1.1" 200 23`
	combined  = clf + ` "-" "curl/8"`
	envoyTail = ` 4 "198.51.100.1,192.0.2.1" "ua" "id" "host" "10.0.0.1:80"`
	albEnd    = ` 10.0.0.1:80 0.0 0.1 0.0 429 - 3 5 "POST https://h:443/a?b HTTP/2.0" "u a" - -`
)

func formats() []struct {
	Options
	line, format, want string
} {
	berlin, _ := time.LoadLocation("Europe/Berlin")
	key := Options{Client: "X-API-Key"}
	return []struct {
		Options
		line, format, want string
	}{
		{Options{}, clf, "common", `11:55:36+0s 192.0.2.1 "" GET /a 200 cost -1 []`},
		{Options{Client: "remote_user", Cost: "body_bytes_sent"}, combined, "combined", `11:55:36+0s 192.0.2.1 "al" GET /a 200 cost 23 []`},
		{Options{Client: "arg_key"}, "h:80 " + combined, "vhost_combined", `11:55:36+0s 192.0.2.1 "k 1" GET /a 200 cost -1 []`},
		{Options{Address: "x-forwarded-for"}, combined + ` "1.1.1.1, [2001:DB8::1]:5"`, "nginx main", `11:55:36+0s 2001:db8::1 "" GET /a 200 cost -1 []`},
		{Options{}, combined + ` 7 "r@file" "http://x" 12ms`, "Traefik", `11:55:36+12ms 192.0.2.1 "" GET /a 200 cost -1 []`},
		{Options{}, strings.Replace(combined, "192.0.2.1", "host.example", 1) + " more", "combined", `11:55:36+0s invalid IP "host.example" GET /a 200 cost -1 []`},
		{Options{Client: "User-Agent"}, strings.Replace(clf, "/a?", `/\"a\" \xC3\xA4?`, 1) + ` "-" "x \"y\" caf\xE9\\"`, "combined", `11:55:36+0s 192.0.2.1 "x \"y\" café\\" GET /"a"%20%C3%A4 200 cost -1 []`},
		{Options{}, `[2025-10-10T11:55:36.310Z] "POST /a"b" HTTP/2" 204 - 1 0 226` + envoyTail, "Envoy", `11:55:36.31+226ms 192.0.2.1 "" POST /a"b" 204 cost -1 []`},
		{Options{}, `[2025-10-10T11:55:36.310Z] "GET /a HTTP/1.1" 200 - via_upstream - "-" 0 135 4` + envoyTail + ` out 10.0.0.2:1 10.0.0.3:2 192.0.2.7:3 - default`, "Istio", `11:55:36.31+4ms 192.0.2.7 "" GET /a 200 cost -1 []`},
		{Options{}, `h2 2025-10-10T11:55:37.186641Z app/a/1 2001:db8::1:2817` + albEnd + ` arn "Root=1" "d" "c" 0 2025-10-10T11:55:36.364000Z "forward"`, "AWS ALB", `11:55:36.364+100ms 2001:db8::1 "" POST /a 429 cost -1 []`},
		{Options{}, `2025-10-10T11:55:36.945958Z lb 192.0.2.1:2817` + albEnd, "AWS ELB", `11:55:36.945958+100ms 192.0.2.1 "" POST /a 429 cost -1 []`},
		{Options{Client: "x_api_key", Cost: "X-Tokens"}, `{"ts":1760097336.5,"request":{"remote_ip":"10.0.0.1","client_ip":"192.0.2.1","method":"GET","uri":"/a?b","headers":{"X-Api-Key":["k\u00e4"]}},"duration":0.25,"status":200,"resp_headers":{"X-Tokens":["7"]}}`, "JSON", `11:55:36.25+250ms 192.0.2.1 "kä" GET /a 200 cost 7 []`},
		{key, `{"ClientAddr":"192.0.2.1:5","DownstreamStatus":200,"Duration":1500000,"RequestMethod":"GET","RequestPath":"/a","StartUTC":"2025-10-10T11:55:36.123456789Z","request_X-Api-Key":"k","time":"2025-10-10T11:55:37Z"}`, "JSON", `11:55:36.123456+1.5ms 192.0.2.1 "k" GET /a 200 cost -1 []`},
		{Options{}, `{"start_time":"2025-10-10T11:55:36.1Z","method":"GET","path":"/a","response_code":200,"duration":3,"x_forwarded_for":null,"downstream_remote_address":"192.0.2.1:5"}`, "JSON", `11:55:36.1+3ms 192.0.2.1 "" GET /a 200 cost -1 []`},
		{Options{Client: "$http_x_api_key", Tier: "plan", Attributes: []Attribute{{"org", "org"}}}, `{"time_iso8601":"2025-10-10T13:55:36+02:00","remote_addr":"::ffff:192.0.2.1","request":"GET /a HTTP/1.1","status":"200","http_x_api_key":"k","plan":"pro","org":"o"}`, "JSON", `11:55:36+0s 192.0.2.1 "k" GET /a 200 cost -1 pro[o]`},
		{Options{Client: "X-API-Key", Pattern: `$msec|$request_time|$remote_addr|$request_method ${uri}|$http_x_api_key`}, `1760097336.750|0.500|192.0.2.1|GET /a|k 1`, "the pattern", `11:55:36.25+500ms 192.0.2.1 "k 1" GET /a 0 cost -1 []`},
		{Options{Client: "X-API-Key", Pattern: `%h %l %u %t \"%r\" %>s %b \"%{X-API-Key}i\" %D`}, clf + ` "k" 1500`, "the pattern", `11:55:36+1.5ms 192.0.2.1 "k" GET /a 200 cost -1 []`},
		{Options{Client: "x-api-key", Pattern: `%START_TIME% %REQ(:METHOD)% %REQ(X-ENVOY-ORIGINAL-PATH?:PATH)% %REQ(X-API-KEY)% %DURATION%\n`}, `2025-10-10T11:55:36Z GET /a k 9`, "the pattern", `11:55:36+9ms invalid IP "k" GET /a 0 cost -1 []`},
		{Options{}, `{"timestamp":"2025-10-10T11:55:36Z","method":"GET","path":"/a","response_code":200,"response_flags":"-","duration":137,"client_ip":"192.0.2.1"}`, "JSON", `11:55:36+137ms 192.0.2.1 "" GET /a 200 cost -1 []`},
		{Options{Client: "remote_user"}, strings.Replace(clf, " al ", " 10.9.9.1 ", 1), "common", `11:55:36+0s 192.0.2.1 "10.9.9.1" GET /a 200 cost -1 []`},
		{Options{Client: "X-Forwarded-For"}, combined + ` "10.9.9.1"`, "nginx main", `11:55:36+0s 10.9.9.1 "" GET /a 200 cost -1 []`},
		{Options{Zone: berlin, Pattern: `$time,$remote_addr`}, `2025-10-10 13:55:36,192.0.2.1`, "the pattern", `11:55:36+0s 192.0.2.1 ""   0 cost -1 []`},
	}
}

func TestFormats(t *testing.T) {
	for _, test := range formats() {
		got, s, err := read(t, test.Options, test.line)
		if err != nil || got[0].String() != test.want || s.Formats[test.format] != 1 {
			t.Errorf("%s:\n%v, %+v, %v; want\n %s of %s", test.line, got, s, err, test.want, test.format)
		}
	}
}

func TestFilesAsPeopleHaveThem(t *testing.T) {
	plain := strings.Repeat(combined+"\n", 3)
	var gz bytes.Buffer
	for range 3 { // as cat makes it of several
		w := gzip.NewWriter(&gz)
		w.Write([]byte(combined + "\n"))
		w.Close()
	}
	z, _ := zstd.NewWriter(nil)
	wide := []byte{0xff, 0xfe}
	for _, c := range utf16.Encode([]rune(plain)) {
		wide = append(wide, byte(c), byte(c>>8))
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	w.AddFS(fstest.MapFS{"logs/access.log.gz": {Data: gz.Bytes()}, "logs/empty.log": {}})
	w.Close()
	const object = "{\n  \"ts\": 1760097336,\r\n  \"ip\": \"192.0.2.1\", \"x\": [\"}\\\"\"],\n  \"path\": \"/a\"\n}"
	const row = "1760097336;192.0.2.1;/a;"
	for name, text := range map[string]string{
		"tar":                        string(z.EncodeAll(archive.Bytes(), nil)),
		"lone CRs":                   strings.ReplaceAll(plain, "\n", strings.Repeat("\r", chunkBytes/2)),
		"indented JSON":              strings.Repeat(object+"\n", 3),
		"a JSON array":               strings.ReplaceAll("["+object+","+object+","+object+"]", "\n", ""),
		"a spreadsheet":              "Time; IP ;Path;Note\n" + row + "\"two\nlines\"\n;;;\n" + row + "5\" disk\nip,path,time\n192.0.2.1,/a,1760097336,\n",
		"lines in CSV":               "Date,Content\n" + strings.Repeat(`2026-01-01T00:00:00Z,"`+strings.ReplaceAll(combined, `"`, `""`)+"\"\n", 3),
		"Docker, then a log shipper": fmt.Sprintf("{\"log\":%q}\n{\"log\":%q}\n{\"log\":%[2]q}", clf+"\n", clf),
		"repeated by rsyslog":        "Oct 10 11:55:36 host nginx: message repeated 3 times: [ " + combined + "]",
		"gzip":                       gz.String(), "zstd": string(z.EncodeAll([]byte(plain), nil)), "UTF-16": string(wide), "a mark": "\ufeff" + plain,
		"CRLF and empty lines": strings.ReplaceAll(plain, "\n", "\r\n\r\n"), "no last end": plain[:len(plain)-1],
		"truncated under its writer": strings.Repeat("\x00", 2*chunkBytes+chunkBytes-20) + plain,
	} {
		if got, s, err := read(t, Options{}, "", text); err != nil || len(got) != 3 || len(s.Unread)+len(s.Doubts) > 0 || got[2].Path != "/a" {
			t.Errorf("%s: %v, %+v, %v", name, got, s, err)
		}
	}
	if got, s, err := read(t, Options{}, gz.String()[:gz.Len()-30]); err != nil || len(got) != 2 || len(s.Doubts) != 1 {
		t.Errorf("a cut archive: %v, %+v, %v", got, s, err)
	}
}

// Each line is a request or is counted as unread, at its place, wherever chunks end.
func TestNoLineIsLost(t *testing.T) {
	var b strings.Builder
	const lines = 40_000
	for i := range lines {
		switch i + 1 {
		case 20_000:
			b.WriteString(strings.Repeat("x", 2*chunkBytes))
		case 25_000:
			b.WriteString(combined[:50])
		case 30_000:
			b.WriteString(strings.Replace(combined, "GET /a?key=k%201 HTTP/1.1", `\x16\x03`, 1))
		case 35_000:
			b.WriteString(strings.Replace(combined, "13:55", "12:55", 1))
		default:
			b.WriteString(strings.Replace(combined, "/a", fmt.Sprint("/", i), 1))
		}
		b.WriteByte('\n')
	}
	got, s, err := read(t, Options{}, b.String())
	if err != nil || len(got) != lines-3 || s.Lines != lines || got[len(got)-1].Path != fmt.Sprint("/", lines-1) || s.Formats["combined"] != lines-3 {
		t.Fatalf("%d requests, %+v, %v", len(got), s, err)
	}
	var places []string
	for _, trouble := range append(s.Unread, s.Doubts...) {
		places = append(places, fmt.Sprint(trouble.Count, " at ", trouble.Line))
	}
	if want := "[1 at 20000 1 at 25000 1 at 30000 1 at 35000]"; fmt.Sprint(places) != want {
		t.Errorf("%v; want %s", places, want)
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	for want, test := range map[string]struct {
		Options
		text string
	}{
		"contains no requests":                            {Options{}, "\n"},
		"line 1 has no known format":                      {Options{}, "hello, world"},
		"needs a zstd window":                             {Options{}, "\x28\xb5\x2f\xfd\x00\xa8\x09\x00\x00a"},
		"is a truncated archive":                          {Options{}, "\x1f\x8b\x08"},
		"cannot be read or unpacked":                      {Options{}, "BZh9 is not enough"},
		"is a Parquet file":                               {Options{}, "PAR1"},
		`in the array "events"`:                           {Options{}, `{"events":[{"message":"x"}]}`},
		"is binary data":                                  {Options{}, "\x7fELF\x02\x01"},
		"TCP log":                                         {Options{}, "192.0.2.1:5 [10/Oct/2025:11:55:36.443] fnt bck/srv1 0/0/5007 212 -- 0/0/0/0/3 0/0"},
		"without its #Fields line":                        {Options{}, "2025-10-10 11:55:36 192.0.2.1 GET /a 200"},
		"CSV header with unknown columns":                 {Options{}, "wann;wer;was\n1760097336;192.0.2.1;/a"},
		"CSV without a header":                            {Options{}, "1760097336,192.0.2.1,GET,/a"},
		"the day or the month":                            {Options{}, "time,ip\n01/02/2025 11:55:36,192.0.2.1"},
		"name the zone with --timezone":                   {Options{}, "time,ip\n2025-10-10 11:55:36 CST,192.0.2.1"},
		"name it with --time":                             {Options{}, `{"when":1760097336,"ip":"192.0.2.1","path":"/"}`},
		"name it with --path":                             {Options{}, `{"ts":1760097336,"ip":"192.0.2.1","where":"/"}`},
		"is not an IP address":                            {Options{}, `{"ts":1760097336,"client":"app.ios","path":"/"}`},
		"whose end is missing":                            {Options{}, "2025-10-10T11:55:36Z stdout P " + clf},
		"does not match --format":                         {Options{Pattern: "$msec|$remote_addr"}, combined},
		"line 1 is from an error log":                     {Options{}, strings.Repeat("2025/10/10 [error] 1#1: x\n", 100_000)},
		`no line has the field "X-Key"; available fields`: {Options{Client: "X-Key"}, combined},
		"available fields: method, path, remote_addr, ts": {Options{Cost: "tokens"}, `{"ts":1760097336,"remote_addr":"192.0.2.1","method":"GET","path":"/"}`},
		"has a cost that is not a whole number":           {Options{Cost: "remote_user"}, combined},
		"there is no separator between $a and $msec":      {Options{Pattern: "$a$msec"}, combined},
		"the pattern: has no field":                       {Options{Pattern: "combined log"}, combined},
		"compressed with xz":                              {Options{}, "\xfd7zXZ\x00"},
	} {
		if _, _, err := read(t, test.Options, test.text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
}

// Whatever is read is a check that a node takes, and comes back from its record as it was.
func FuzzLine(f *testing.F) {
	for _, test := range formats() {
		f.Add(test.Pattern, test.Client, test.line)
	}
	for pattern, line := range pastedPatterns {
		f.Add(pattern, "", line)
	}
	f.Fuzz(func(t *testing.T, pattern, client, line string) {
		p, err := newParser(&Options{Pattern: pattern, Client: client})
		if err != nil || line == "" {
			return
		}
		var r, back Request
		if why := p.parse(line, &r); why != "" {
			return
		}
		back.Decode(r.Time, r.append(nil))
		check := limit.Request{Key: r.Key, Route: r.Method + " " + r.Path, Cost: max(0, r.Cost)}
		if r.Key == "" && r.Address.IsValid() {
			check.Key = "an address"
		}
		if err := requests.Validate(&check); err != nil || back.String() != r.String() || r.Time <= 0 {
			t.Errorf("%v, and %v: %v", r, back, err)
		}
	})
}

func TestWhatLooksLikeARequestAndIsNone(t *testing.T) {
	for _, line := range []string{
		"An Unknown Prefix " + combined, strings.Replace(combined, "192.0.2.1", "192.0.2.256", 1),
		`An Unknown Prefix [2025-10-10T11:55:36.310Z] "GET /a HTTP/2" 204 - 1 0 226` + envoyTail,
		clf[:strings.Index(clf, "?")] + combined,
		`{"level":"error","ts":1760097336.5,"logger":"http.log.error.log0","request":{"remote_ip":"192.0.2.1","method":"GET","uri":"/a"}}`,
	} {
		if got, _, err := read(t, Options{}, line); err == nil {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestACopyOfAFileIsNoticed(t *testing.T) {
	text := combined + "\n" + combined
	if _, s, err := read(t, Options{}, text, text); err != nil || len(s.Doubts) != 1 || s.Doubts[0].File != "log1" {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestHeadersAndSplitLinesCarryAcrossChunks(t *testing.T) {
	const rows = 3000
	padding := strings.Repeat("x", 500)
	for name, text := range map[string]string{
		"W3C": "#Fields: time c-ip s-ip x\n" + strings.Repeat("1760097336 192.0.2.1 10.0.0.1 "+padding+"\n", rows) +
			"#Fields: time s-ip c-ip x\n" + strings.Repeat("1760097336 10.0.0.1 192.0.2.1 "+padding+"\n", rows),
		"CSV": "time,x,ip\n" + strings.Repeat("1760097336,\"a\n"+padding+"\",192.0.2.1\n", 2*rows),
		"CRI": strings.Repeat("2025-10-10T11:55:36Z stdout P 1\n2025-10-10T11:55:36Z stderr F \n2025-10-10T11:55:36Z stdout F "+clf[1:]+" "+padding+"\n", 2*rows),
	} {
		got, s, err := read(t, Options{}, text)
		if err != nil || len(got) != 2*rows || len(s.Unread) > 0 {
			t.Fatalf("%s: %d requests, %+v, %v", name, len(got), s, err)
		}
		for i, r := range got {
			if r.Address.String() != "192.0.2.1" {
				t.Fatalf("%s: request %d is %v", name, i, r)
			}
		}
	}
}

func TestABadLineDoesNotSwallowTheNext(t *testing.T) {
	const header, row = "time,ip,path\n", "1760097336,::1,\"/a\"\n"
	for text, skipped := range map[string]int64{
		header + strings.Repeat("1760097336,::1,\"/cut\n", 2) + row:                   2,
		header + "1760097336,::1,\"/cut\n" + strings.Repeat("x\n", 500) + row:         501,
		header + "error,status,message\n" + row:                                       1,
		"missing fields, path, status\nbad input, \"x\n" + clf:                        2,
		"{\n \"ts\": 1\n{\n \"ts\": 1760097336, \"ip\": \"::1\", \"path\": \"/a\"\n}": 1,
	} {
		got, s, err := read(t, Options{}, text)
		if err != nil || len(got) != 1 || got[0].Path != "/a" || s.Lines != skipped+1 {
			t.Errorf("%.100q: %v, %+v, %v", text, got, s, err)
		}
	}
}

// The requests of a file do not depend on where its chunks end.
func FuzzChunks(f *testing.F) {
	f.Add("time,ip,x\n1760097336,192.0.2.1,\"a", "b\"")
	f.Add("a.log:1:#Fields: time c-ip", "a.log:2:1760097336 ::1")
	f.Add("2025-10-10T11:55:36Z stdout P 1", "2025-10-10T11:55:36Z stdout F "+clf[1:])
	f.Add(`{"log":"\n"}`+"\n"+`{"log":"<1>1 - - - - - - pod c "}`, fmt.Sprintf(`{"log":%q}`, clf+"\n"))
	p, _ := newParser(new(Options))
	f.Fuzz(func(t *testing.T, first, second string) {
		whole, a, b := &chunk{text: first + "\n" + second}, &chunk{text: first + "\n"}, &chunk{text: second}
		p.parseChunk(a, state{})
		p.parseChunk(whole, state{})
		p.parseChunk(b, a.after)
		if whole.summary.Requests != a.summary.Requests+b.summary.Requests || whole.summary.Lines != a.summary.Lines+b.summary.Lines {
			t.Errorf("%+v is not the sum of %+v and %+v", whole.summary, a.summary, b.summary)
		}
	})
}

func FuzzFlatten(f *testing.F) {
	f.Add("a}\"\\", "[\n")
	f.Fuzz(func(t *testing.T, key, value string) {
		object := map[string]any{key: []any{value, map[string]string{value: key}}}
		indented, _ := json.MarshalIndent([]any{object, object}, "", "\t")
		want, _ := json.Marshal(object)
		flat, _, err := transform.Bytes(new(flattener), indented)
		if err != nil || bytes.Count(flat, append(want, '\n')) != 2 || bytes.Count(flat, []byte("\n")) != bytes.Count(indented, []byte("\n")) {
			t.Errorf("%s became %s, %v", indented, flat, err)
		}
	})
}
