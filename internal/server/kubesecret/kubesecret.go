// Package kubesecret creates the Kubernetes Secret of the Helm chart. A Job of the chart does that from inside the
// cluster, because a secret in the chart's output would differ each time that the chart is rendered.
package kubesecret

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

// AccountDir is where Kubernetes mounts the credentials of a pod's service account.
const AccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	timeout = 30 * time.Second
	// maxAnswer is how much of the API server's refusal an error shows.
	maxAnswer = 1 << 10
)

// Create creates a Secret with a random cluster secret and admin token in the pod's namespace. It never reads or
// changes a Secret, and reports false if one with this name exists. server is the API server's host:port.
func Create(ctx context.Context, server, accountDir, name string) (created bool, err error) {
	account, err := readAccount(accountDir)
	if err != nil {
		return false, err
	}
	body, err := json.Marshal(map[string]any{
		"apiVersion": "v1",
		"kind":       "Secret",
		"metadata":   map[string]string{"name": name},
		"stringData": map[string]string{"secret": randomText(), "admin-token": randomText()},
	})
	if err != nil {
		return false, err
	}
	secrets := url.URL{Scheme: "https", Host: server, Path: "/api/v1/namespaces/" + account.namespace + "/secrets"}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, secrets.String(), bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	request.Header.Set("Authorization", "Bearer "+account.token)
	request.Header.Set("Content-Type", "application/json")
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: account.authorities}, DisableKeepAlives: true}
	client := &http.Client{Transport: transport, Timeout: timeout}
	response, err := client.Do(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusCreated:
		return true, nil
	case http.StatusConflict:
		return false, nil
	}
	answer, _ := io.ReadAll(io.LimitReader(response.Body, maxAnswer)) // the status is the error
	return false, fmt.Errorf("the API server answered %s: %s", response.Status, bytes.TrimSpace(answer))
}

// randomText returns 256 random bits.
func randomText() string { return rand.Text() + rand.Text() }

// account is a pod's service account.
type account struct {
	namespace, token string
	authorities      *x509.CertPool
}

func readAccount(dir string) (account, error) {
	files := map[string][]byte{}
	for _, name := range []string{"namespace", "token", "ca.crt"} {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return account{}, fmt.Errorf("cannot read the pod's service account: %w", err)
		}
		files[name] = bytes.TrimSpace(data)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(files["ca.crt"]) // without a certificate, the handshake fails
	return account{namespace: string(files["namespace"]), token: string(files["token"]), authorities: authorities}, nil
}
