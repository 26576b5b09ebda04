// Package deploy_test checks the chart, the alerts and Grafana's dashboard. It needs helm and promtool.
package deploy_test

import (
	"crypto/rand"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
)

const chart = "helm/ringlimit"

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func read(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o440)); err != nil {
		t.Fatal(err)
	}
}

// decode refuses unknown and double fields, as the API server does.
func decode(t *testing.T, manifests string) (all []runtime.Object) {
	t.Helper()
	scheme, kinds := runtime.NewScheme(), runtime.NewSchemeBuilder(apps.AddToScheme, batch.AddToScheme, core.AddToScheme, networking.AddToScheme, policy.AddToScheme, rbac.AddToScheme, monitoring.AddToScheme)
	if err := kinds.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	strict := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	for _, text := range regexp.MustCompile(`(?m)^---$`).Split(manifests, -1)[1:] {
		object, _, err := strict.Decode([]byte(text), nil, nil)
		if err != nil {
			t.Fatalf("%v in%s", err, text)
		}
		all = append(all, object)
	}
	return all
}

func TestEveryValueArrives(t *testing.T) {
	const values = "testdata/everything.yaml"
	run(t, "helm", "lint", "--strict", chart)
	run(t, "helm", "lint", "--strict", chart, "-f", values)
	manifests := run(t, "helm", "template", "edge", chart, "-f", values)
	decode(t, manifests)
	for _, value := range regexp.MustCompile(`my-\w+`).FindAllString(read(t, values), -1) {
		if !strings.Contains(manifests, value) {
			t.Errorf("%s has no effect", value)
		}
	}
	if out, err := exec.Command("helm", "template", chart, "--set", "replicaCount=5").CombinedOutput(); err == nil || !strings.Contains(string(out), "replicaCount") {
		t.Errorf("an unknown value is not named: %v", err)
	}
}

func TestPlainManifestsAreTheChart(t *testing.T) {
	if !reflect.DeepEqual(decode(t, read(t, "kubernetes/ringlimit.yaml")), decode(t, run(t, "kubernetes/generate"))) {
		t.Error("run kubernetes/generate >kubernetes/ringlimit.yaml")
	}
}

// program compiles ringlimit.
func program(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "ringlimit")
	run(t, "go", "build", "-C", "..", "-o", file, "./cmd/ringlimit")
	return file
}

// asPod lays out the files and sets the variables that a kubelet would for the chart with these arguments, and
// returns the program's arguments. ownKeys are those of the Secrets that the chart does not make.
func asPod(t *testing.T, ownKeys map[string][]byte, helmArgs ...string) []string {
	var pod core.PodSpec
	secret := map[string][]byte{"secret": []byte(rand.Text() + rand.Text()), "admin-token": []byte(rand.Text() + rand.Text())} // as the Job makes them
	configs := map[string]map[string]string{}
	maps.Copy(secret, ownKeys)
	for _, object := range decode(t, run(t, "helm", append([]string{"template", chart}, helmArgs...)...)) {
		switch o := object.(type) {
		case *apps.StatefulSet:
			pod = o.Spec.Template.Spec
		case *core.ConfigMap:
			configs[o.Name] = o.Data
		}
	}
	dir, container := t.TempDir(), pod.Containers[0]
	for _, source := range pod.Volumes[0].Projected.Sources {
		if source.ConfigMap != nil {
			for name, text := range configs[source.ConfigMap.Name] {
				write(t, filepath.Join(dir, name), text)
			}
		} else if source.Secret.Optional == nil {
			for _, item := range source.Secret.Items {
				write(t, filepath.Join(dir, item.Path), string(secret[item.Key]))
			}
		}
	}
	for _, v := range container.Env {
		if v.ValueFrom != nil {
			v.Value = map[string]string{"metadata.name": "ringlimit-0", "status.podIP": "192.0.2.1", "spec.nodeName": "host-1"}[v.ValueFrom.FieldRef.FieldPath]
		}
		t.Setenv(v.Name, strings.Replace(v.Value, container.VolumeMounts[0].MountPath, dir, 1))
	}
	return container.Command[1:]
}

func TestProgramTakesWhatThePodGives(t *testing.T) {
	args := asPod(t, nil, "--set-file", "rules=../examples/rules.yaml",
		"--set-json", `settings={"fallback_capacity":2000000,"log_refusals":"off","identity":{"trusted_proxies":["10.0.0.0/8"]}}`)
	wantInOrder(t, args)
}

func TestDefaultValuesCauseNoWarning(t *testing.T) {
	binary := program(t)
	for values, wantWarning := range map[string]bool{
		"replicas=3":                     false,
		"service.type=LoadBalancer":      true,
		"settings.trusted_network=false": true,
	} {
		t.Run(values, func(t *testing.T) {
			out := run(t, binary, append(asPod(t, nil, "--set", values), "--check")...)
			if strings.Contains(out, "WARN") != wantWarning {
				t.Errorf("want a warning: %v, got\n%s", wantWarning, out)
			}
		})
	}
}

// A Service that selected the pod of a Job would send it requests.
func TestJobsAreBehindNoService(t *testing.T) {
	var jobs []*batch.Job
	var services []*core.Service
	for _, object := range decode(t, run(t, "helm", "template", chart, "-f", "testdata/everything.yaml", "--set", "existingSecret=")) {
		switch o := object.(type) {
		case *batch.Job:
			jobs = append(jobs, o)
		case *core.Service:
			services = append(services, o)
		}
	}
	if len(jobs) != 2 {
		t.Fatalf("there are %d Jobs, want one for the rules and one for the Secret", len(jobs))
	}
	for _, job := range jobs {
		for _, service := range services {
			if labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(job.Spec.Template.Labels)) {
				t.Errorf("%s selects the pod of %s", service.Name, job.Name)
			}
		}
	}
}

// Before the install, the rule check could not use a service account that a parent chart creates.
func TestRuleCheckWaitsForAServiceAccount(t *testing.T) {
	manifests := run(t, "helm", "template", chart, "--set", "serviceAccountName=parent")
	if strings.Count(manifests, "helm.sh/hook: post-install,pre-upgrade") != 2 || strings.Contains(manifests, "pre-install") {
		t.Errorf("the rule check runs before the install:\n%s", manifests)
	}
}

func TestManualLinksToTheManifestsForEnvoy(t *testing.T) {
	manual := read(t, "../docs/envoy.md")
	for _, name := range []string{"envoy-gateway-values.yaml", "statefulset.yaml"} {
		file := "examples/envoy/kubernetes/" + name
		if !strings.Contains(manual, "(../"+file+")") || !strings.Contains(manual, "-f "+file+"\n") {
			t.Errorf("docs/envoy.md must link to %s and show the command that applies it", file)
		}
		const image = "registry.example/ringlimit:TAG"
		if !strings.Contains(manual, "`"+image+"`") || !strings.Contains(read(t, "../"+file), "image: "+image+"\n") {
			t.Errorf("docs/envoy.md and %s must both use the placeholder %s", file, image)
		}
	}
	decode(t, "---\n"+read(t, "../examples/envoy/kubernetes/statefulset.yaml"))
}

func wantInOrder(t *testing.T, args []string) {
	t.Helper()
	if out := run(t, program(t), append(args, "--check")...); !strings.Contains(out, "are valid") || strings.Contains(out, "chmod") {
		t.Error(out)
	}
}
