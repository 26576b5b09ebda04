package admin

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// logIfRejected logs an error that denies a change to its caller, and returns any error as it is.
func (s *server) logIfRejected(r *http.Request, err error) error {
	if p := respond.ProblemOf(err); p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden {
		s.logRejection(r, err)
	}
	return err
}

// logRejection logs a change that its caller may not make. It cuts the texts that the caller chose.
func (s *server) logRejection(r *http.Request, err error) {
	s.log.Warn("a rule change was rejected", "address", r.RemoteAddr, "method", fmt.Sprintf("%.16s", r.Method),
		"entity", s.describeTarget(r.URL.Path), "why", respond.ProblemOf(err).Detail, "by", s.guard.identify(r).String())
}

// loggedKey returns a client's key or its hash, whichever may be logged. Until the node has started, it hides every key.
func (s *server) loggedKey(key string) string {
	n, err := s.node()
	if err != nil {
		return "(hidden)"
	}
	return n.Rules().Keys().Logged(key)
}

// describeTarget names what a path refers to, for the log.
func (s *server) describeTarget(path string) string {
	if e, ok := entityOf(path); ok {
		return entityForLog(e, s.loggedKey)
	}
	// In any other path, even a misspelled one, a key may follow the first two segments.
	const keptSlashes = 3
	parts := strings.SplitAfterN(path, "/", keptSlashes+1)
	if len(parts) > keptSlashes {
		parts[keptSlashes] = s.loggedKey(parts[keptSlashes])
	}
	return fmt.Sprintf("%.256s", strings.Join(parts, ""))
}

// entityForLog names an entity, which need not be valid, and passes whatever may be a client's key through storedKey.
func entityForLog(e rules.EntityName, storedKey func(string) string) string {
	name := e.Name
	switch e.Kind {
	case rules.TierEntity, rules.AccountEntity, rules.DomainEntity, rules.RegionsEntity:
	case rules.ClientEntity:
		name = storedKey(name)
	default:
		name = entryForLog(name, storedKey)
	}
	return fmt.Sprintf("%s/%.256s", e.Kind, name)
}

// entryForLog is entityForLog for a name such as "client=alice&route=GET /a".
func entryForLog(entry string, storedKey func(string) string) string {
	parts := strings.Split(entry, "&")
	for i, part := range parts {
		switch field, value, _ := strings.Cut(part, "="); field {
		case "account", "route", "rule":
		case "everyone":
			if part != field {
				parts[i] = storedKey(part)
			}
		case "client", "ip": // an address stays readable, but the value need not be an address
			parts[i] = field + "=" + storedKey(value)
		default:
			parts[i] = storedKey(part)
		}
	}
	return strings.Join(parts, "&")
}
