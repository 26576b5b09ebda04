package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"sigs.k8s.io/yaml"
)

const (
	examples          = "examples/envoy/kubernetes/"
	ratelimitSet      = "statefulset/ratelimit"
	gatewayDeployment = "deployment/envoy-ratelimit"
)

func envoyStories(ca *authority) []story {
	restart := thenAwait(ratelimitSet, 3, "rollout restart "+ratelimitSet)
	deleteAll := thenAwait(ratelimitSet, 3, "delete pods --all")
	gateway := service{"envoy-ratelimit", "8081", dialEnvoy(credentials.NewTLS(&tls.Config{RootCAs: ca.Pool(), ServerName: certificateName}))}
	plain := service{"ratelimit", "8081", dialEnvoy(insecure.NewCredentials())}
	return []story{
		{"envoy-gateway", false, gateway, []event{
			{"envoy-gateway-install", "Envoy Gateway's Deployment with the documented values", ca.installGateway},
			{"envoy-gateway-renewal", "its certificate is renewed, then a rollout", ca.renewAndRestart(3)},
		}},
		{"envoy-gateway-image", false, gateway, []event{
			{"envoy-gateway-image-install", "Envoy Gateway's Deployment with only the image changed, 1 pod", ca.installGatewayImage},
			{"envoy-gateway-image-renewal", "its certificate is renewed, then a rollout", ca.renewAndRestart(1)},
		}},
		{"istio", true, plain, []event{
			{"istio-install", "the documented StatefulSet behind Istio's Service", installStatefulSet("istio.yaml")},
			{"istio-rollout", "`kubectl rollout restart`", restart},
			{"istio-delete-all", "all pods are deleted at once", deleteAll},
		}},
		{"contour", true, plain, []event{
			{"contour-install", "the documented StatefulSet behind Contour's Service", installStatefulSet("contour.yaml")},
			{"contour-rollout", "`kubectl rollout restart`", restart},
		}},
	}
}

// readExample returns a documented file with the image under test in place of the user's.
func readExample(name string) (string, error) {
	text, err := os.ReadFile(examples + name)
	return strings.ReplaceAll(string(text), "registry.example/ringlimit:TAG", "ringlimit:test"), err
}

func createSecret() string {
	return "create secret generic ringlimit --from-literal secret=" + rand.Text()
}

const createLimits = "create configmap ratelimit-config --from-file config.yaml=" + testdata + "limits.yaml"

func installStatefulSet(service string) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		manifest, err := readExample("statefulset.yaml")
		if err != nil {
			return err
		}
		if err := ns.kubectl(ctx, createLimits, "apply --filename "+testdata+service, createSecret()); err != nil {
			return err
		}
		if err := ns.apply(ctx, manifest); err != nil {
			return err
		}
		return ns.awaitPods(ctx, ratelimitSet, 3)
	}
}

func (ca *authority) installGatewayImage(ctx context.Context, ns *namespace) error {
	return ca.installGatewayPatched(ctx, ns, 1, `{"spec": {"replicas": 1}}`)
}

func (ca *authority) installGateway(ctx context.Context, ns *namespace) error {
	values, err := readExample("envoy-gateway-values.yaml")
	if err != nil {
		return err
	}
	patches, err := gatewayPatches(values)
	if err != nil {
		return err
	}
	if err := ns.kubectl(ctx, createSecret()); err != nil {
		return err
	}
	return ca.installGatewayPatched(ctx, ns, 3, patches...)
}

func (ca *authority) installGatewayPatched(ctx context.Context, ns *namespace, replicas int, patches ...string) error {
	if err := ca.issue(ctx, ns); err != nil {
		return err
	}
	if err := ns.kubectl(ctx, createLimits, "apply --filename "+testdata+"envoy-gateway.yaml"); err != nil {
		return err
	}
	for _, patch := range patches {
		if _, err := ns.run(ctx, "", "kubectl", "patch", gatewayDeployment, "--patch", patch); err != nil {
			return err
		}
	}
	return ns.awaitPods(ctx, gatewayDeployment, replicas)
}

// gatewayPatches does the job of Envoy Gateway's controller: it turns Helm values into changes of the Deployment.
// A value that it does not know is an error. The patch that sets the replicas comes last, so that pods start once.
func gatewayPatches(text string) ([]string, error) {
	var values struct {
		Global struct {
			Images struct{ Ratelimit struct{ Image string } }
		}
		Config struct {
			EnvoyGateway struct {
				Provider struct {
					Kubernetes struct {
						RateLimitDeployment struct {
							Replicas  int
							Strategy  any
							Pod       struct{ Volumes, Affinity any }
							Container struct{ Env, VolumeMounts any }
							Patch     struct {
								Type  string
								Value json.RawMessage
							}
						}
					}
				}
			}
		}
	}
	if err := yaml.UnmarshalStrict([]byte(text), &values); err != nil {
		return nil, fmt.Errorf("the values for Envoy Gateway: %w", err)
	}
	type object = map[string]any
	given := values.Config.EnvoyGateway.Provider.Kubernetes.RateLimitDeployment
	container := object{
		"name": "envoy-ratelimit", "image": values.Global.Images.Ratelimit.Image,
		"env": given.Container.Env, "volumeMounts": given.Container.VolumeMounts,
	}
	pod := object{"containers": []object{container}, "volumes": given.Pod.Volumes, "affinity": given.Pod.Affinity}
	fields, err := json.Marshal(object{"spec": object{"replicas": given.Replicas, "strategy": given.Strategy, "template": object{"spec": pod}}})
	return []string{string(given.Patch.Value), string(fields)}, err
}

// renewAndRestart does not refresh the files of the running pods, so new pods get the new key first.
func (ca *authority) renewAndRestart(replicas int) func(context.Context, *namespace) error {
	return func(ctx context.Context, ns *namespace) error {
		if err := ca.issue(ctx, ns); err != nil {
			return err
		}
		return thenAwait(gatewayDeployment, replicas, "rollout restart "+gatewayDeployment)(ctx, ns)
	}
}
