package replicas

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Kubernetes names a pod of a Deployment NAME-HASH-RANDOM. It cuts what precedes the random characters to
// maxPrefix, so that the hash, or even the end of the name, may be missing.
const (
	maxPrefix    = 58
	randomLength = 5
)

var (
	// podName has the name of the workload, and what a Deployment, DaemonSet or StatefulSet adds to it.
	// Kubernetes generates such endings without vowels.
	podName = regexp.MustCompile(`^(.+?)((-[b-df-hj-np-tv-xz24-9]{6,10})?-[b-df-hj-np-tv-xz24-9]{5}|-\d+)$`)
	// cutHash is what is left of the hash in a shortened name.
	cutHash = regexp.MustCompile(`-[b-df-hj-np-tv-xz24-9]{0,10}$`)
)

// isShortened reports whether Kubernetes has cut a part out of a pod's name.
func isShortened(pod string) bool {
	return len(pod) == maxPrefix+randomLength && !podName.MatchString(pod)
}

// Workload returns the name of what has made a pod, or as much of that name as the pod's name has. It is
// the same for all pods of a Deployment.
func Workload(pod string) string {
	if isShortened(pod) {
		return cutHash.ReplaceAllString(pod[:maxPrefix], "")
	}
	if parts := podName.FindStringSubmatch(pod); parts != nil {
		return parts[1]
	}
	return pod
}

// Service returns the name of the Service that is named like a pod's workload. If the pod's name may lack the
// end of that name, Service completes it from the variables that Kubernetes sets for each Service, given as
// NAME=value in environ. Of several Services that fit, it prefers one with the gRPC port, and then the
// shortest name.
func Service(pod, grpcPort string, environ []string) string {
	workload := Workload(pod)
	if len(pod) != maxPrefix+randomLength {
		return workload
	}
	var fitting []string
	for _, variable := range environ {
		key, _, _ := strings.Cut(variable, "=")
		prefix, isHost := strings.CutSuffix(key, "_SERVICE_HOST")
		name := strings.ToLower(strings.ReplaceAll(prefix, "_", "-"))
		if isHost && (name == workload || strings.HasPrefix(name, pod[:maxPrefix])) {
			fitting = append(fitting, name)
		}
	}
	if len(fitting) == 0 {
		return workload
	}
	lacksPort := func(name string) int {
		hasPort := func(variable string) bool {
			return strings.HasPrefix(variable, VariablePrefix(name)+"PORT") && strings.HasSuffix(variable, "="+grpcPort)
		}
		if slices.ContainsFunc(environ, hasPort) {
			return 0
		}
		return 1
	}
	return slices.MinFunc(fitting, func(a, b string) int {
		return cmp.Or(lacksPort(a)-lacksPort(b), len(a)-len(b), cmp.Compare(a, b))
	})
}

// VariablePrefix returns how the variables begin that Kubernetes sets for a Service that is older than the pod.
func VariablePrefix(service string) string {
	return strings.ToUpper(strings.ReplaceAll(service, "-", "_")) + "_SERVICE_"
}
