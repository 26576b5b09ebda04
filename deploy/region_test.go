package deploy_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
)

const regionValues = "testdata/region.yaml"

// regionSecret has a certificate for this name, which is its own authority.
func regionSecret(t *testing.T, name string) map[string][]byte {
	public, private, keyErr := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(keyErr, certErr, err); err != nil {
		t.Fatal(err)
	}
	cert = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	return map[string][]byte{"tls.crt": cert, "ca.crt": cert, "tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})}
}

func TestProgramTakesWhatThePodOfARegionGives(t *testing.T) {
	wantInOrder(t, asPod(t, regionSecret(t, "eu"), "-f", regionValues))
	for name, want := range map[string]string{"RINGLIMIT_LEASES": "true", "RINGLIMIT_REGION": "eu", "RINGLIMIT_REGION_LISTEN": ":7705"} {
		if got := os.Getenv(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestPortOfARegionIsOpenedAlone(t *testing.T) {
	var got []string
	for _, object := range decode(t, run(t, "helm", "template", chart, "-f", regionValues)) {
		switch o := object.(type) {
		case *apps.StatefulSet:
			if slices.ContainsFunc(o.Spec.Template.Spec.Containers[0].Ports, func(p core.ContainerPort) bool { return p.ContainerPort == 7705 }) {
				got = append(got, "container")
			}
		case *core.Service:
			for _, p := range o.Spec.Ports {
				if o.Spec.Type == core.ServiceTypeLoadBalancer {
					got = append(got, fmt.Sprint("load balancer ", p.Port))
				}
			}
		case *networking.NetworkPolicy:
			for _, rule := range o.Spec.Ingress {
				for _, p := range rule.Ports {
					if block := rule.From[0].IPBlock; block != nil {
						got = append(got, fmt.Sprint(block.CIDR, " to ", p.Port))
					}
				}
			}
		}
	}
	slices.Sort(got)
	if want := []string{"192.0.2.0/24 to 7705", "container", "load balancer 7705"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, none := range []string{"region.name=", "region=null"} {
		if strings.Contains(run(t, "helm", "template", chart, "-f", regionValues, "--set", none+",rules=tiers:"), "7705") {
			t.Errorf("the port is open with %s", none)
		}
	}
}

func TestRegionNeedsItsSecret(t *testing.T) {
	if out, err := exec.Command("helm", "template", chart, "--set", "region.name=eu").CombinedOutput(); err == nil || !strings.Contains(string(out), "region.secret") {
		t.Errorf("%v: %s", err, out)
	}
}
