package remote

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/probing"
	"github.com/ringlimit/ringlimit/limit"
)

// refusalWait is how long Refusal waits for the servers. Kubernetes gives a probe one second by default.
const refusalWait = 700 * time.Millisecond

// Refusal returns an error if a server has rejected this program's token or the given limit, and no server accepts them.
// It returns nil if no server has been reached. declared is one of the program's limits in code, or nil if it has none.
func (c *Checker) Refusal(ctx context.Context, declared *limit.CallerLimit) error {
	ctx, cancel := context.WithTimeout(ctx, refusalWait)
	defer cancel()
	_, err := c.cfg.Client.Check(probing.Context(ctx), limit.Request{Key: "ringlimit-readiness", Limit: declared, Peek: true})
	switch {
	case err == nil:
		c.limitsRefusal.Store(nil)
	case RefusesLimits(err):
		c.limitsRefusal.Store(&err)
	case refusesToken(err):
		return err
	}
	if refusal := c.limitsRefusal.Load(); refusal != nil {
		return *refusal
	}
	return nil
}

// RefusesLimits reports whether an error of [Checker.Refusal] means that the servers do not accept the limit in code.
func RefusesLimits(err error) bool {
	invalid, ok := errors.AsType[*limit.InputError](err)
	return ok && (invalid.Field == "limit" || strings.HasPrefix(invalid.Field, "limit."))
}

func refusesToken(err error) bool {
	_, ok := errors.AsType[interface {
		error
		Refused()
	}](err)
	return ok
}
