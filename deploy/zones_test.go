package deploy_test

import (
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// podWith returns the pod that the chart creates for the given argument of --set-json.
func podWith(t *testing.T, values string) core.PodSpec {
	t.Helper()
	for _, object := range decode(t, run(t, "helm", "template", chart, "--set-json", values)) {
		set, ok := object.(*apps.StatefulSet)
		if ok {
			return set.Spec.Template.Spec
		}
	}
	t.Fatal("there is no StatefulSet")
	return core.PodSpec{}
}

func TestSourceOfAPodsZone(t *testing.T) {
	const (
		label = "RINGLIMIT_ZONE=metadata.labels['topology.kubernetes.io/zone']"
		host  = "RINGLIMIT_DEFAULT_ZONE=spec.nodeName"
	)
	for values, want := range map[string][]string{
		`replicas=3`:      {label, host},
		`zoneFrom=null`:   {label, host}, // as after --reuse-values from an earlier chart
		`zoneFrom="host"`: {host},
		`zoneFrom="none"`: nil,
		`settings.zone=0`: {host},
		`extraEnv=[{"name":"RINGLIMIT_ZONE","value":"a"}]`: {host, "RINGLIMIT_ZONE=a"},
	} {
		var got []string
		for _, v := range podWith(t, values).Containers[0].Env {
			if v.ValueFrom != nil {
				v.Value = v.ValueFrom.FieldRef.FieldPath
			}
			if strings.HasSuffix(v.Name, "_ZONE") {
				got = append(got, v.Name+"="+v.Value)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
}

func TestPodsPreferOtherHostsAndZones(t *testing.T) {
	both := []string{core.LabelHostname, core.LabelTopologyZone}
	for values, want := range map[string][]string{
		`replicas=3`:                  both,
		`affinity=null`:               both,
		`affinity.nodeAffinity={}`:    both,
		`affinity.podAntiAffinity={}`: nil,
	} {
		pod := podWith(t, values)
		spread := pod.Affinity.PodAntiAffinity
		if len(spread.RequiredDuringSchedulingIgnoredDuringExecution) > 0 || len(pod.TopologySpreadConstraints) > 0 {
			t.Errorf("%s: pods might not be scheduled on a single host, or without zone labels", values)
		}
		var got []string
		for _, term := range spread.PreferredDuringSchedulingIgnoredDuringExecution {
			got = append(got, term.PodAffinityTerm.TopologyKey)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
}
