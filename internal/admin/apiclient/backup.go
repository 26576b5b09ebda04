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

// UploadBackup restores a backup, and returns the node's response, which is an [admin.RestoreReport].
func (c *Client) UploadBackup(ctx context.Context, backup io.Reader, options admin.RestoreOptions) ([]byte, error) {
	path := admin.RestorePath
	if options.DryRun {
		path = admin.DryRunRestorePath
	}
	if options.Rules != "" {
		path += "?rules=" + options.Rules
	}
	body, err := c.transferBackup(ctx, http.MethodPost, path, backup)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return textfile.ReadAll(body, c.Base+path, maxResponseBytes)
}

// transferBackup sends a request without holding either body in memory, and returns the body of a successful response.
func (c *Client) transferBackup(ctx context.Context, method, path string, backup io.Reader) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.Base+path, backup)
	if err != nil {
		return nil, err
	}
	req.Close = true
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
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
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	problem, err := textfile.ReadAll(resp.Body, c.Base+path, maxResponseBytes)
	if err != nil {
		return nil, err
	}
	return nil, c.refusal(resp, problem)
}
