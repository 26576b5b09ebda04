package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/admin/apiclient"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// A published list has only addresses, so the keys in a file are banned and unbanned one by one, as if by hand.

// banKey bans a key with the end time and the reason of a change.
func (c *command) banKey(ctx context.Context, node *apiclient.Client, key string, change rules.BlockChange) (isNew bool, err error) {
	entry := rules.ListEntry{Client: key, Until: change.Until, Reason: change.Reason}
	path := apiclient.EntityPath(blockName(entry))
	if change.DryRun {
		_, err := node.Get(ctx, path)
		if apiclient.IsNotFound(err) {
			return true, nil
		}
		return false, err
	}
	_, body := entry.Entity(rules.BlockedEntity)
	answer, err := node.Send(ctx, apiclient.Request{Method: http.MethodPut, Path: path, Body: body})
	c.printWarnings(answer.Warnings)
	return answer.Status == http.StatusCreated, err
}

// banKeys bans the keys, and adds them to the result.
func (c *command) banKeys(ctx context.Context, node *apiclient.Client, keys []string, change rules.BlockChange, result *changedBlocks) error {
	for i, key := range keys {
		isNew, err := c.banKey(ctx, node, key, change)
		switch {
		case err != nil:
			return stoppedAt(i, keys, err)
		case !isNew:
			result.Updated++
			continue
		case change.DryRun && len(result.Examples.Added) < maxKeyExamples:
			result.Examples.Added = append(result.Examples.Added, fmt.Sprintf("%q", key))
		}
		result.Added++
	}
	return nil
}

// maxKeyExamples is the number of examples up to which a dry run adds keys.
const maxKeyExamples = 10

// unbanKeys ends the bans of the keys, and adds them to the result.
func unbanKeys(ctx context.Context, node *apiclient.Client, keys []string, result *changedBlocks) error {
	for i, key := range keys {
		answer, err := node.Unblock(ctx, rules.ListEntry{Client: key}, false)
		switch {
		case err == nil:
			result.Removed++
		case errors.Is(err, apiclient.ErrOnlyInRuleFile):
			result.StillBlocked++
		case !apiclient.IsNotFound(err):
			return stoppedAt(i, keys, err)
		}
		if answer.RuleFileUntil != "" {
			result.StillBlocked++
		}
	}
	return nil
}

func stoppedAt(i int, keys []string, err error) error {
	return fmt.Errorf("--from: stopped at key %d of %d: %w", i+1, len(keys), err)
}
