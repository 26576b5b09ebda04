package admin

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/ringlimit/ringlimit/front"
)

// backuper is a cluster that writes some text as its backup, and then returns err.
type backuper struct {
	cluster
	text    string
	err     error
	calls   int
	options RestoreOptions // of the latest restore
}

func (b *backuper) Backup(_ context.Context, _ Author, to io.Writer) error {
	b.calls++
	if b.text != "" {
		io.WriteString(to, b.text)
	}
	return b.err
}

func (b *backuper) Restore(_ context.Context, _ Author, _ io.Reader, options RestoreOptions) (RestoreReport, error) {
	b.calls++
	b.options = options
	return RestoreReport{}, b.err
}

func TestBackupsNeedTheToken(t *testing.T) {
	bearer := "Authorization: Bearer " + token
	for path, method := range map[string]string{BackupPath: "GET", RestorePath: "POST"} {
		for _, test := range []struct {
			method  string
			cfg     Config
			headers []string
			status  int
		}{
			{method, Config{}, nil, 403},
			{method, Config{}, []string{bearer}, 403},
			{method, Config{Token: []byte(token)}, nil, 401},
			{method, Config{Token: []byte(token)}, []string{bearer + "0"}, 401},
			{method, Config{Token: []byte(token)}, []string{bearer}, 200},
			{method, Config{Token: []byte(token), Private: true}, nil, 401},
			{method, Config{Token: []byte(token), Private: true}, []string{bearer}, 200},
			{"HEAD", Config{Token: []byte(token)}, []string{bearer}, 405},
		} {
			b := &backuper{text: "backup"}
			test.cfg.Cluster, test.cfg.Rules, test.cfg.Metrics = b, &store{}, metrics
			w := call(New(test.cfg), test.method, path, "", test.headers...)
			if w.Code != test.status || (b.calls > 0) != (test.status == 200) {
				t.Errorf("%s %s %v: status %d after %d calls, want %d", test.method, path, test.headers, w.Code, b.calls, test.status)
			}
		}
	}
}

func TestRestoreOptionsAreNeverIgnored(t *testing.T) {
	post := func(cluster Cluster, target string) int {
		server := New(Config{Cluster: cluster, Rules: &store{}, Metrics: metrics, Token: []byte(token)})
		return call(server, "POST", target, "", "Authorization: Bearer "+token).Code
	}
	for target, want := range map[string]RestoreOptions{
		RestorePath + "?rules=keep":          {Rules: KeepRules},
		DryRunRestorePath:                    {DryRun: true},
		DryRunRestorePath + "?rules=replace": {DryRun: true, Rules: ReplaceRules},
	} {
		b := new(backuper)
		if status := post(b, target); status != 200 || b.options != want {
			t.Errorf("%s: status %d with %+v", target, status, b.options)
		}
	}
	for _, query := range []string{"dry-run=true", "dry_run", "dry_run=true", "rules=keep&rules=replace", "rules=", "rules=all", "%"} {
		b := new(backuper)
		if status := post(b, RestorePath+"?"+query); status != 400 || b.calls > 0 {
			t.Errorf("%s: status %d after %d calls", query, status, b.calls)
		}
	}
}

func TestFailedBackup(t *testing.T) {
	for text, status := range map[string]int{"": 503, "a backup that says that it failed": 200} {
		b := &backuper{text: text, err: front.NewProblem(http.StatusServiceUnavailable, "", "node b is silent")}
		server := New(Config{Cluster: b, Rules: &store{}, Metrics: metrics, Token: []byte(token)})
		w := call(server, "GET", BackupPath, "", "Authorization: Bearer "+token)
		if w.Code != status || text != "" && w.Body.String() != text {
			t.Errorf("after %q: status %d with %s", text, w.Code, w.Body)
		}
	}
}
