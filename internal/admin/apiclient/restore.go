package apiclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/consequence"
)

// Restored is the result of [Client.Restore].
type Restored struct {
	// Written names the entities that were written, without secret keys.
	Written   []string `json:"written"`
	Unchanged int      `json:"unchanged"`
	// Skipped counts the list entries that have expired, or that would shorten an active block.
	Skipped int `json:"skipped"`
	// Kept counts the active entities that the file lacks.
	Kept int `json:"kept"`

	DryRun bool `json:"dry_run,omitempty"`
	// Effects and Warnings are those of a [consequence.Report].
	Effects  []string `json:"effects,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	admin.Confirmation
}

// Restore writes every entity of a rule file that differs from the active rules. It deletes nothing. Each entity is
// a request of its own, so some may have been written when it fails. A dry run only reads from the node.
func (c *Client) Restore(ctx context.Context, file *rules.Set, now time.Time, dryRun bool) (Restored, error) {
	active, err := c.RulesForComparison(ctx, file)
	if err != nil {
		return Restored{}, err
	}
	names, plan := planRestore(active, file, now)
	// The cluster may have kept old rules that are no longer accepted. They matter only if they must be written.
	if len(names) > 0 && file.Check() != nil {
		if err := file.Check(names...); err != nil {
			return Restored{}, err
		}
	}
	bodies := map[rules.EntityName][]byte{}
	for _, name := range names {
		bodies[name], _ = file.Entity(name)
	}
	after, _ := active.WithLenient(bodies)
	report := consequence.Of(active, after, now)
	plan.DryRun, plan.Effects, plan.Warnings = dryRun, report.Effects, report.Warnings
	if dryRun {
		_, err := active.At(now).With(bodies)
		return plan, err
	}
	written, err := c.putAll(ctx, file, names)
	if err != nil {
		return Restored{}, fmt.Errorf("made %d of %d changes: %w", written, len(names), err)
	}
	if written == 0 {
		if err := c.Confirm(ctx); err != nil {
			return Restored{}, err
		}
	}
	plan.Confirmation = c.confirmation
	return plan, nil
}

// planRestore returns the entities to write, and the result if that succeeds.
func planRestore(active, file *rules.Set, now time.Time) (names []rules.EntityName, plan Restored) {
	for name, body := range file.Entities() {
		current, _ := active.Entity(name)
		switch {
		case bytes.Equal(current, body):
			plan.Unchanged++
		case name.Kind.IsList() && isOutdated(name, active, file, now):
			plan.Skipped++
		default:
			names = append(names, name)
		}
	}
	for name := range active.Entities() {
		if _, inFile := file.Entity(name); !inFile {
			plan.Kept++
		}
	}
	plan.Written = labels(file, names...)
	return names, plan
}

// isOutdated reports whether the file's list entry has expired, or would shorten an active block.
func isOutdated(name rules.EntityName, active, file *rules.Set, now time.Time) bool {
	entry, _ := file.ListEntry(name)
	current, exists := active.ListEntry(name)
	return entry.Expired(now) || exists && name.Kind == rules.BlockedEntity && current.Outlasts(entry)
}

// putAll writes the named entities, and returns how many it has written. An entity may be valid only together with a
// later one, so those that the node refuses are tried again as long as others succeed.
func (c *Client) putAll(ctx context.Context, file *rules.Set, names []rules.EntityName) (written int, err error) {
	defer c.http.CloseIdleConnections()
	for len(names) > 0 {
		var refused []rules.EntityName
		var firstRefusal error
		for _, name := range names {
			err := c.putEntity(ctx, file, name)
			if err == nil {
				written++
				continue
			}
			if answer, ok := errors.AsType[*Error](err); !ok || answer.Status != http.StatusBadRequest {
				return written, err
			}
			if firstRefusal == nil {
				firstRefusal = fmt.Errorf("%s: %w", labels(file, name)[0], err)
			}
			refused = append(refused, name)
		}
		if len(refused) == len(names) {
			return written, firstRefusal
		}
		names = refused
	}
	return written, nil
}

func (c *Client) putEntity(ctx context.Context, file *rules.Set, name rules.EntityName) error {
	put := Request{Method: http.MethodPut, Path: admin.EntityPath(name), Body: RequestBody(file, name)}
	if name.Kind == rules.BlockedEntity {
		entry, _ := file.ListEntry(name)
		if err := c.protectLongerBlock(ctx, &put, entry); err != nil {
			return err
		}
	}
	_, err := c.exchange(ctx, put)
	return err
}

// protectLongerBlock adds a condition to put, so that it cannot shorten a block that was made during the restore.
func (c *Client) protectLongerBlock(ctx context.Context, put *Request, entry rules.ListEntry) error {
	found, err := c.exchange(ctx, Request{Method: http.MethodGet, Path: put.Path})
	if IsNotFound(err) {
		put.IfAbsent = true
		return nil
	}
	if err != nil {
		return err
	}
	var current rules.ListEntry
	if err := c.Decode(found.Body, &current); err != nil {
		return err
	}
	if current.Outlasts(entry) {
		return errors.New("a block was extended in the meantime; run the command again")
	}
	put.IfMatch = `"` + found.ETag + `"`
	return nil
}

// labels returns the names of entities for messages, without revealing secret keys.
func labels(file *rules.Set, names ...rules.EntityName) []string {
	public := file.WithoutSecretClients()
	all := make([]string, len(names))
	for i, name := range names {
		if _, ok := public.Entity(name); !ok {
			name.Name = "(secret)"
		}
		all[i] = name.String()
	}
	return all
}
