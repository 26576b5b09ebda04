package limiter

import (
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

const (
	maxNamespaceBytes = 40

	// noNamespace is the namespace that adds nothing to the names of limits.
	noNamespace = "none"
)

// Namespace keeps a service's limits apart from those of other services that use the same servers. It goes before the
// name of each limit, so the limit "ip" of the namespace "shop" is called "shop:ip" everywhere. A namespace has at most
// 40 letters, digits, dots, hyphens and underscores. A change of the namespace resets the usage.
//
// With RINGLIMIT_SERVERS or the Go client, a policy without a namespace is invalid. The namespace "none" leaves the names
// as they are, so it shares each limit with all services that use "none" too.
//
// RINGLIMIT_NAMESPACE replaces a namespace that was passed to [Open]. To share one limit with other services, give its
// policy a namespace of its own.
func Namespace(name string) Option {
	if err := checkNamespace(name); err != nil {
		return invalid(fmt.Errorf("limiter.Namespace: %w", err))
	}
	return func(o *options) { o.namespace = name }
}

// checkNamespace refuses a colon in particular, so that no two namespaces can have a name in common.
func checkNamespace(name string) error {
	isUnusable := func(c rune) bool {
		isLetter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		isDigit := '0' <= c && c <= '9'
		return !isLetter && !isDigit && !strings.ContainsRune(".-_", c)
	}
	if len(name) > maxNamespaceBytes || strings.ContainsFunc(name, isUnusable) {
		return fmt.Errorf("%.60q is not a namespace; use at most %d letters, digits, dots, hyphens and underscores", name, maxNamespaceBytes)
	}
	return nil
}

// fullName returns the name by which the cluster knows a limit. An empty name stays invalid.
func (o *options) fullName(name string) string {
	if o.namespace == "" || o.namespace == noNamespace || name == "" {
		return name
	}
	return o.namespace + ":" + name
}

func (o *options) applyNamespaceSetting(s *settings.Settings) error {
	if s.Namespace == "" {
		return nil
	}
	if err := checkNamespace(s.Namespace); err != nil {
		return s.NameGiven(fmt.Errorf("%s: %w", settings.NamespaceVariable, err))
	}
	o.namespace = s.Namespace
	return nil
}

// requireNamespace returns an error if other services could count against a limit with these options by accident.
func (l *Limiter) requireNamespace(o *options) error {
	_, isClient := l.backend.Checker.(*client.Client)
	isShared := isClient || l.servers != nil
	if !isShared || o.namespace != "" {
		return nil
	}
	setting := "limiter.Namespace"
	if l.servers != nil { // New reads no variables
		setting += " or " + settings.NamespaceVariable
	}
	return fmt.Errorf("a limit in code needs a namespace, so that other services cannot use it up; set %s to the name of your service, "+
		"or to %q to keep the counters that it has without one", setting, noNamespace)
}
