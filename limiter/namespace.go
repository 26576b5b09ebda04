package limiter

import (
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/server/settings"
)

const maxNamespaceBytes = 40

// Namespace keeps a service's limits apart from those of other services that use the same servers. It goes before the
// name of each limit, so the limit "ip" of the namespace "shop" is called "shop:ip" everywhere. A namespace has at most
// 40 letters, digits, dots, hyphens and underscores. A change of the namespace resets the usage.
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
	if o.namespace == "" || name == "" {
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

// noteSharedLimits is for a program that uses a separate cluster. It is no warning, because the program may be the
// cluster's only user.
func (o *options) noteSharedLimits() {
	if o.namespace == "" {
		o.log().Info("this program has no namespace, so it shares each limit with other services that use the same name on " +
			"these servers; to keep the limits apart, set " + settings.NamespaceVariable)
	}
}
