package settings

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/text/spelling"
)

const variablePrefix = "RINGLIMIT_"

// otherVariables are our variables that are not settings.
var otherVariables = []string{
	"RINGLIMIT_CONFIG", defaultZoneVariable, SecretVariable, OldSecretVariable, NamespaceVariable,
	"RINGLIMIT_OVERDRAFT", "RINGLIMIT_QUOTA_GROUPS", "RINGLIMIT_SERVICE", "RINGLIMIT_WAIT_FOR_CLUSTER", // Envoy mode
}

// testVariable tells the tests of the SDKs where the program is. The nodes that they start inherit it.
const testVariable = "RINGLIMIT_BIN"

// serviceLink matches the variables that Kubernetes sets for each Service, such as REDIS_SERVICE_HOST,
// REDIS_PORT=tcp://10.0.0.1:6379 and REDIS_PORT_6379_TCP_ADDR.
var serviceLink = regexp.MustCompile(`^\w+_(SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP)(_ADDR|_PORT|_PROTO)?=)`)

// IsServiceLink reports whether a variable, written as NAME=value, is one that Kubernetes sets for a Service.
func IsServiceLink(variable string) bool { return serviceLink.MatchString(variable) }

// UnknownVariables returns an error for each RINGLIMIT_ variable that nothing reads. environ lists all variables, as
// os.Environ does. The errors omit the values, which may be secrets.
func UnknownVariables(environ []string) []error {
	known := knownVariables()
	var problems []error
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, variablePrefix) || strings.TrimSpace(value) == "" {
			continue
		}
		injected := IsServiceLink(variable) || strings.HasPrefix(name, "RINGLIMIT_ENV_") // the latter by docker run --link
		if injected || slices.Contains(known, name) || name == testVariable {
			continue
		}
		problems = append(problems, fmt.Errorf("%s: unknown variable; the nearest name is %s", name, nearest(name, known)))
	}
	return problems
}

func knownVariables() []string {
	var names []string
	newLoader(Default()).flags.VisitAll(func(f *pflag.Flag) { names = append(names, Variable(f.Name)) })
	return slices.Concat(names, otherVariables, serversVariables)
}

// namesForJoin are what other programs call the setting join.
var namesForJoin = []string{"PEERS", "SEEDS", "MEMBERS", "NODES"}

// nearest returns the known variable that is most similar to name, in its meaning or else in its spelling.
func nearest(name string, known []string) string {
	name = strings.ToUpper(name)
	if slices.Contains(namesForJoin, strings.TrimPrefix(name, variablePrefix)) {
		return Variable("join")
	}
	return slices.MaxFunc(known, func(a, b string) int { return cmp.Compare(similarity(name, a), similarity(name, b)) })
}

// similarity compares two variables without the prefix that all of them have.
func similarity(a, b string) float64 {
	return spelling.Similarity(strings.TrimPrefix(a, variablePrefix), strings.TrimPrefix(b, variablePrefix))
}
