package deploy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	rbac "k8s.io/api/rbac/v1"
)

// render returns the chart's objects of one kind, without the hooks.
func render[Kind any](t *testing.T, helmArgs ...string) (found []*Kind) {
	t.Helper()
	for _, object := range decode(t, run(t, "helm", append([]string{"template", "--no-hooks", "ringlimit", chart}, helmArgs...)...)) {
		if o, ok := any(object).(*Kind); ok {
			found = append(found, o)
		}
	}
	return found
}

func TestRenderingTwiceGivesTheSameManifests(t *testing.T) {
	first := run(t, "helm", "template", chart)
	second := run(t, "helm", "template", chart)
	if first != second {
		t.Errorf("first:\n%s\nsecond:\n%s", first, second)
	}
}

func TestJobCreatesTheSecretThatThePodsMount(t *testing.T) {
	pod := render[batch.Job](t)[0].Spec.Template.Spec
	command := pod.Containers[0].Command
	for _, source := range render[apps.StatefulSet](t)[0].Spec.Template.Spec.Volumes[0].Projected.Sources {
		if source.Secret != nil && source.Secret.Name != command[2] {
			t.Errorf("the pods mount %s, and the Job runs %q", source.Secret.Name, command)
		}
	}
	if help := run(t, program(t), append(command[1:], "--help")...); !strings.Contains(help, "create-secret NAME") {
		t.Errorf("the program does not know %q:\n%s", command, help)
	}

	account, role, binding := render[core.ServiceAccount](t)[0], render[rbac.Role](t)[0], render[rbac.RoleBinding](t)[0]
	if pod.ServiceAccountName != account.Name || binding.Subjects[0].Name != account.Name || binding.RoleRef.Name != role.Name {
		t.Errorf("the Job's account %s does not get the role: %+v", pod.ServiceAccountName, binding)
	}
	onlyCreate := []rbac.PolicyRule{{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"create"}}}
	if !reflect.DeepEqual(role.Rules, onlyCreate) {
		t.Errorf("the Job may %+v", role.Rules)
	}
}

// Kubernetes refuses to change a Job's pod, and a Job's name with more than 63 characters.
func TestAnotherImageGivesAnotherJob(t *testing.T) {
	longName := "fullnameOverride=" + strings.Repeat("n", 70)
	before := render[batch.Job](t, "--set", longName)[0].Name
	after := render[batch.Job](t, "--set", longName, "--set", "image.tag=next")[0].Name
	if before == after || len(before) > 63 {
		t.Errorf("the Jobs are %s and %s", before, after)
	}
}

func TestExistingSecretNeedsNoJob(t *testing.T) {
	own := []string{"--set", "existingSecret=mine"}
	if len(render[batch.Job](t, own...))+len(render[rbac.Role](t, own...))+len(render[core.Secret](t, own...)) > 0 {
		t.Error("the chart has a Job, a Role or a Secret")
	}
}

// resources returns the API server's list of the kinds in one group.
func resources(groupVersion string, kinds ...string) string {
	var all []string
	for _, kind := range kinds {
		all = append(all, fmt.Sprintf(`{"name":"%ss","kind":%q,"namespaced":true}`, strings.ToLower(kind), kind))
	}
	return fmt.Sprintf(`{"kind":"APIResourceList","groupVersion":%q,"resources":[%s]}`, groupVersion, strings.Join(all, ","))
}

// clusterWithSecret imitates an API server that has the chart's Secret, and returns the arguments that make Helm ask it.
func clusterWithSecret(t *testing.T, annotations string) []string {
	answers := map[string]string{
		"/version":      `{"major":"1","minor":"34","gitVersion":"v1.34.0"}`,
		"/api":          `{"versions":["v1"]}`,
		"/apis":         `{"groups":[{"name":"apps","versions":[{"groupVersion":"apps/v1","version":"v1"}]}]}`,
		"/api/v1":       resources("v1", "Secret", "ConfigMap", "Service"),
		"/apis/apps/v1": resources("apps/v1", "StatefulSet"),
		"/api/v1/namespaces/default/secrets/ringlimit": `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"ringlimit","annotations":` + annotations + `},
			"data":{"secret":"b2xk","admin-token":"dG9rZW4="}}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, ok := answers[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, answer)
	}))
	t.Cleanup(server.Close)
	const kubeconfig = `{apiVersion: v1, kind: Config, current-context: test,
  clusters: [{name: test, cluster: {server: %q}}], contexts: [{name: test, context: {cluster: test}}]}`
	file := filepath.Join(t.TempDir(), "kubeconfig")
	write(t, file, "---\n"+fmt.Sprintf(kubeconfig, server.URL))
	if err := os.Chmod(file, 0o600); err != nil { // Helm warns otherwise
		t.Fatal(err)
	}
	return []string{"--dry-run=server", "--is-upgrade", "--kubeconfig", file, "--namespace", "default",
		"--disable-openapi-validation", "--set", "podDisruptionBudget.enabled=false"}
}

func TestUpgradeKeepsTheSecretOfAnEarlierChart(t *testing.T) {
	upgrade := clusterWithSecret(t, `{"meta.helm.sh/release-name":"ringlimit"}`)
	secrets := render[core.Secret](t, upgrade...)
	want := map[string][]byte{"secret": []byte("old"), "admin-token": []byte("token")}
	if len(secrets) != 1 || !reflect.DeepEqual(secrets[0].Data, want) {
		t.Errorf("the release has the Secrets %+v", secrets)
	}
	if len(render[batch.Job](t, upgrade...)) > 0 {
		t.Error("the release has a Job")
	}
}

// Helm would refuse to take over a Secret that it has not made.
func TestUpgradeLeavesTheSecretOfTheJobAlone(t *testing.T) {
	upgrade := clusterWithSecret(t, `{}`)
	if len(render[core.Secret](t, upgrade...))+len(render[batch.Job](t, upgrade...)) > 0 {
		t.Error("the release has a Secret or a Job")
	}
}
