package admin

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
)

// A GET of BackupPath returns a backup, and a POST to RestorePath takes one.
const (
	BackupPath  = "/v1/backup"
	RestorePath = "/v1/restore"
	// BackupType is the media type of a backup.
	BackupType = "application/octet-stream"
)

// backupIdleTime is how long the transfer of a backup may stall. It replaces the server's limits on a whole request.
const backupIdleTime = time.Minute

// Restored is the result of a restore. A [RestoreReport] has more.
type Restored struct {
	Created     time.Time `json:"created"`      // when the backup was taken
	RuleChanges int       `json:"rule_changes"` // how many changes of the rules were made
	Counters    int       `json:"counters"`     // how many counters were merged
	Expired     int       `json:"expired"`      // how many counters have ended since the backup
}

// admitBackup reports whether a request may take or restore a backup, and answers it if not. A backup has secrets
// that nothing else in this API reveals, so a node without a token refuses everybody.
func (s *server) admitBackup(w http.ResponseWriter, r *http.Request, method string) (Author, bool) {
	if r.Method != method {
		refuseMethod(w, method)
		return Author{}, false
	}
	author, err := s.guard.checkWrite(r)
	if err == nil && s.guard.open {
		err = front.NewProblem(http.StatusForbidden, "", "backups need an admin token; start the node with --admin-token-file or RINGLIMIT_ADMIN_TOKEN_FILE")
	}
	if err != nil {
		refuse(w, err)
	}
	return author, err == nil
}

func (s *server) backup(w http.ResponseWriter, r *http.Request) {
	author, ok := s.admitBackup(w, r, http.MethodGet)
	if !ok {
		return
	}
	w.Header().Set("Content-Type", BackupType)
	w.Header().Set("Cache-Control", "no-store")
	body := &download{ctx: r.Context(), w: w}
	if err := s.takeBackup(r.Context(), r.URL, author, body); err != nil && !body.begun {
		refuse(w, err)
	}
}

func (s *server) restore(w http.ResponseWriter, r *http.Request) {
	author, ok := s.admitBackup(w, r, http.MethodPost)
	if !ok {
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Time{}) // fails only in a server that has no deadlines
	restored, err := s.restoreBackup(r.Context(), r.URL, author, upload{r.Context(), r.Body, control})
	_ = control.SetWriteDeadline(time.Now().Add(backupIdleTime))
	var body []byte
	if err == nil {
		body, err = json.Marshal(restored, jsontext.AllowInvalidUTF8(true))
	}
	if err != nil {
		refuse(w, err)
		return
	}
	writeJSON(w, body)
}

// download is a response body that may take any time, as long as it does not stall.
type download struct {
	ctx   context.Context // the request's
	w     http.ResponseWriter
	begun bool
}

func (d *download) Write(b []byte) (int, error) {
	d.begun = true
	_ = http.NewResponseController(d.w).SetWriteDeadline(time.Now().Add(backupIdleTime))
	if err := context.Cause(d.ctx); err != nil { // checked second, because a revocation sets the deadline too
		return 0, err
	}
	return d.w.Write(b)
}

// upload is a request body that may take any time, as long as it does not stall.
type upload struct {
	ctx     context.Context // the request's
	body    io.Reader
	control *http.ResponseController
}

func (u upload) Read(b []byte) (int, error) {
	_ = u.control.SetReadDeadline(time.Now().Add(backupIdleTime))
	if err := context.Cause(u.ctx); err != nil { // checked second, because a revocation sets the deadline too
		return 0, err
	}
	n, err := u.body.Read(b)
	if err == io.EOF { // a deadline that passed later would cancel the request
		_ = u.control.SetReadDeadline(time.Time{})
	}
	return n, err
}
