package admin

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// backupOf returns a backup of a node.
func backupOf(n *testNode) string {
	return call(n.handler(Config{Token: []byte(token)}), "GET", BackupPath, "", "Authorization: Bearer "+token).Body.String()
}

func TestBackupsNeedTheToken(t *testing.T) {
	n := startNode(t)
	file := backupOf(n)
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
			before := n.audit.String()
			w := call(n.handler(test.cfg), test.method, path, file, test.headers...)
			logged := strings.TrimPrefix(n.audit.String(), before)
			if w.Code != test.status || (logged != "") != (test.status == 200) {
				t.Errorf("%s %s %v: status %d with the log %q, want %d", test.method, path, test.headers, w.Code, logged, test.status)
			}
		}
	}
}

func TestRestoreOptionsAreNeverIgnored(t *testing.T) {
	n := startNode(t)
	file := backupOf(n)
	post := func(target string) int {
		return call(n.handler(Config{Token: []byte(token)}), "POST", target, file, "Authorization: Bearer "+token).Code
	}
	for target, want := range map[string]RestoreOptions{
		RestorePath + "?rules=keep":          {Rules: KeepRules},
		DryRunRestorePath:                    {DryRun: true},
		DryRunRestorePath + "?rules=replace": {DryRun: true, Rules: ReplaceRules},
	} {
		options, _ := readRestoreOptions(httptest.NewRequest("POST", target, nil).URL)
		if status := post(target); status != 200 || options != want {
			t.Errorf("%s: status %d with %+v", target, status, options)
		}
	}
	for _, query := range []string{"dry-run=true", "dry_run", "dry_run=true", "rules=keep&rules=replace", "rules=", "rules=all", "%"} {
		before := n.audit.String()
		if status := post(RestorePath + "?" + query); status != 400 || n.audit.String() != before {
			t.Errorf("%s: status %d with the log %s", query, status, &n.audit)
		}
	}
}

func TestFailedBackup(t *testing.T) {
	for text, status := range map[string]int{"": 503, "a backup that says that it failed": 200} {
		take := func(to io.Writer) error {
			if text != "" {
				io.WriteString(to, text)
			}
			return errors.New("node b is silent")
		}
		server := handler(func(w http.ResponseWriter, r *http.Request) error { return sendBackup(w, r, take) })
		w := call(server, "GET", BackupPath, "")
		if w.Code != status || text != "" && w.Body.String() != text {
			t.Errorf("after %q: status %d with %s", text, w.Code, w.Body)
		}
	}
}
