package apiclient

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/status"
)

const (
	// streamSilence is how long a stream may be silent. A node gives up on a part of its cluster sooner.
	streamSilence = time.Minute
	maxLineBytes  = 1 << 20
)

var errSilent = fmt.Errorf("it sent nothing for %v", streamSilence)

// AllUsage calls visit with each line of counters, totals or progress. It returns an error unless the node has
// confirmed that the listing is complete. At the end of a partial listing, the error is a *[status.IncompleteError].
func (c *Client) AllUsage(ctx context.Context, filter status.CounterFilter, visit func(*admin.UsageLine) error) error {
	defer c.http.CloseIdleConnections()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(streamSilence, func() { cancel(errSilent) })
	defer silence.Stop()
	body, err := c.openStream(ctx, usageRequest(filter))
	if err != nil {
		return err
	}
	defer body.Close()

	lines := bufio.NewScanner(&watchedReader{body, silence})
	lines.Buffer(make([]byte, maxLineBytes), maxLineBytes)
	for lines.Scan() {
		var line admin.UsageLine
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			return c.incomplete(cmp.Or(context.Cause(ctx), lines.Err(), err))
		}
		if line.Error != "" {
			return fmt.Errorf("the list is incomplete: %s", line.Error)
		}
		if line.Partial != "" {
			return &status.IncompleteError{Reason: line.Partial}
		}
		if line.Done {
			return nil
		}
		if err := visit(&line); err != nil {
			return err
		}
	}
	return c.incomplete(cmp.Or(context.Cause(ctx), lines.Err(), io.ErrUnexpectedEOF))
}

func (c *Client) incomplete(cause error) error {
	return fmt.Errorf("the list is incomplete: the response of %s broke off: %w", c.Base, cause)
}

func usageRequest(filter status.CounterFilter) Request {
	asked := Request{Method: http.MethodGet, Path: admin.AllUsagePath + "?" + filterQuery(filter).Encode()}
	if filter.Key != "" || filter.Account != "" {
		asked.Method = http.MethodPost
		asked.Body, _ = json.Marshal(admin.OfCustomer{Key: filter.Key, Account: filter.Account}) // the command has checked the text
	}
	return asked
}

func filterQuery(filter status.CounterFilter) url.Values {
	query := url.Values{}
	if filter.Tier != "" {
		query.Set("tier", filter.Tier)
	}
	if filter.Rule != "" {
		query.Set("rule", filter.Rule)
	}
	if filter.Above != 0 {
		query.Set("above", strconv.FormatFloat(filter.Above, 'f', -1, 64))
	}
	if filter.Blocked {
		query.Set("blocked", "true")
	}
	if filter.Partial {
		query.Set("partial", "true")
	}
	if filter.Previous {
		query.Set("previous", "true")
	}
	return query
}

// openStream sends a request whose response may take any time. The caller closes the body.
func (c *Client) openStream(ctx context.Context, asked Request) (io.ReadCloser, error) {
	req, err := c.newRequest(ctx, asked, bytes.NewReader(asked.Body))
	if err != nil {
		return nil, err
	}
	resp, err := (&http.Client{Transport: c.http.Transport}).Do(req)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", c.Base, connectionError(err))
	}
	return c.streamOf(resp, asked.Path)
}

// watchedReader runs a timer only while it waits for data, so that a slow consumer does not set it off.
type watchedReader struct {
	io.Reader
	silence *time.Timer
}

func (r *watchedReader) Read(p []byte) (int, error) {
	r.silence.Reset(streamSilence)
	defer r.silence.Stop()
	return r.Reader.Read(p)
}
