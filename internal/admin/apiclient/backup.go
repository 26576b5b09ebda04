package apiclient

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// backupTimeout limits a whole backup or restore, in case the node stops answering.
const backupTimeout = time.Hour

// DownloadBackup returns a backup as the node sends it. The caller must check and close it.
func (c *Client) DownloadBackup(ctx context.Context, partial bool) (io.ReadCloser, error) {
	path := admin.BackupPath
	if partial {
		path += "?partial=true"
	}
	return c.transferBackup(ctx, http.MethodGet, path, nil)
}

// UploadBackup restores a backup, and returns the node's report, both decoded and as it was sent.
func (c *Client) UploadBackup(ctx context.Context, backup io.Reader, options admin.RestoreOptions) (report admin.RestoreReport, body []byte, err error) {
	path := admin.RestorePath
	if options.DryRun {
		path = admin.DryRunRestorePath
	}
	if options.Rules != "" {
		path += "?rules=" + options.Rules
	}
	stream, err := c.transferBackup(ctx, http.MethodPost, path, backup)
	if err != nil {
		return report, nil, err
	}
	defer stream.Close()
	body, err = textfile.ReadAll(stream, c.Base+path, maxResponseBytes)
	if err == nil {
		err = c.Decode(body, &report)
	}
	return report, body, err
}

// transferBackup sends a request without holding either body in memory, and returns the body of a successful response.
func (c *Client) transferBackup(ctx context.Context, method, path string, backup io.Reader) (io.ReadCloser, error) {
	req, err := c.newRequest(ctx, Request{Method: method, Path: path}, backup)
	if err != nil {
		return nil, err
	}
	req.Close = true
	if backup != nil {
		req.Header.Set("Content-Type", admin.BackupType)
		req.Header.Set("Expect", "100-continue") // so that a refusal is not lost in a broken connection
	}
	patient := *c.http
	patient.Timeout = backupTimeout
	resp, err := patient.Do(req)
	if err != nil {
		return nil, fmt.Errorf("no answer from %s: %w", c.Base, connectionError(err))
	}
	return c.streamOf(resp, path)
}
