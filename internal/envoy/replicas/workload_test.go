package replicas

import (
	"strings"
	"testing"
)

// podOf names a pod as Kubernetes does.
func podOf(deployment, hash, random string) string {
	prefix := deployment + "-" + hash + "-"
	return prefix[:min(len(prefix), maxPrefix)] + random
}

func TestServiceOfEveryLengthOfName(t *testing.T) {
	const longest = "production-europe-gateway-envoy-ratelimit-for-the-public-routes"
	for length := 1; length <= len(longest); length++ {
		name := longest[:length]
		if strings.HasSuffix(name, "-") {
			continue
		}
		environ := []string{"KUBERNETES_SERVICE_HOST=10.96.0.1"}
		for service, port := range map[string]string{name: "8081", name + "-redis": "6379", longest[:maxPrefix] + "x": "9090"} {
			environ = append(environ, VariablePrefix(service)+"HOST=10.96.0.2", VariablePrefix(service)+"PORT="+port)
		}
		first, second := podOf(name, "7d9c6b5f4d", "x2x9z"), podOf(name, "5b8f9c7d4", "24567")
		for _, pod := range []string{first, second} {
			if got := Service(pod, "8081", environ); got != name {
				t.Errorf("%s: %s, want %s", pod, got, name)
			}
			if got := Service(pod, "8081", nil); got != name && length < maxPrefix {
				t.Errorf("%s, without variables: %s, want %s", pod, got, name)
			}
		}
		if Workload(first) != Workload(second) {
			t.Errorf("%s and %s would have different cluster names", first, second)
		}
	}
}
