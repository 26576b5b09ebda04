package metrics

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/membership"
)

func TestSecrets(t *testing.T) {
	members := []membership.Member{{Secrets: [4]uint32{0x9f3a1c20, 7}}, {Secrets: [4]uint32{7}}, {}}
	const want = `
# HELP ringlimit_secret_members Number of members that accept a cluster secret. The label is the secret's ID, a short hash. During a rotation, remove the old secret once all members accept the new secret.
# TYPE ringlimit_secret_members gauge
ringlimit_secret_members{secret="00000007"} 2
ringlimit_secret_members{secret="9f3a1c20"} 1
`
	if err := testutil.GatherAndCompare(meter.NewRegistry(secretMembers(func() []membership.Member { return members })), strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}
