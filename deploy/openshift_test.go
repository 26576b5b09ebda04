package deploy_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestOpenShiftAssignsTheIDs(t *testing.T) {
	const (
		openShift = "--api-versions security.openshift.io/v1"
		fixed     = "fsGroup: 65534\nrunAsGroup: 65534\nrunAsUser: 65534\n"
		pods      = 3 // those of the StatefulSet and the two Jobs
	)
	ids := regexp.MustCompile(`(fsGroup|runAsGroup|runAsUser): .*\n`)
	for _, test := range []struct{ args, want string }{
		{"", fixed},
		{openShift, ""},
		{"--set openshift=true", ""},
		{openShift + " --set openshift=null", ""}, // as after --reuse-values
		{openShift + " --set openshift=false", fixed},
		{openShift + " --set podSecurityContext.runAsUser=1000680000", "runAsUser: 1000680000\n"},
	} {
		manifests := run(t, "helm", append([]string{"template", chart}, strings.Fields(test.args)...)...)
		decode(t, manifests)
		got := strings.Join(ids.FindAllString(manifests, -1), "")
		if got != strings.Repeat(test.want, pods) {
			t.Errorf("%s: got %q, want %q for each pod", test.args, got, test.want)
		}
		if strings.Count(manifests, "runAsNonRoot: true") != pods {
			t.Errorf("%s: a pod may run as root", test.args)
		}
	}
}
