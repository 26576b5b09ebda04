package kubesecret

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// apiServer stores the Secrets of the namespace shop, for callers with the token "allowed".
type apiServer struct {
	*httptest.Server
	secrets sync.Map // of map[string]string, by name
}

func startAPIServer(t *testing.T) *apiServer {
	s := new(apiServer)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/v1/namespaces/shop/secrets", s.create)
	s.Server = httptest.NewTLSServer(mux)
	t.Cleanup(s.Close)
	return s
}

func (s *apiServer) create(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer allowed" {
		http.Error(w, "secrets is forbidden", http.StatusForbidden)
		return
	}
	var secret struct {
		Metadata   struct{ Name string }
		StringData map[string]string
	}
	if err := json.NewDecoder(r.Body).Decode(&secret); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if _, exists := s.secrets.LoadOrStore(secret.Metadata.Name, secret.StringData); exists {
		w.WriteHeader(http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusCreated)
}

// runJob calls Create as a pod with this token.
func (s *apiServer) runJob(t *testing.T, token, name string) (bool, error) {
	dir := t.TempDir()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	for file, text := range map[string]string{"namespace": "shop", "token": token, "ca.crt": string(authority)} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Create(t.Context(), s.Listener.Addr().String(), dir, name)
}

func TestSecretIsCreatedOnce(t *testing.T) {
	s := startAPIServer(t)
	for run, want := range []bool{true, false} {
		created, err := s.runJob(t, "allowed", "ringlimit")
		if created != want || err != nil {
			t.Errorf("run %d: got %v, %v; want %v", run, created, err, want)
		}
	}
}

func TestAllValuesDiffer(t *testing.T) {
	s := startAPIServer(t)
	values := map[string]bool{}
	for _, name := range []string{"first", "second"} {
		if _, err := s.runJob(t, "allowed", name); err != nil {
			t.Fatal(err)
		}
		data, _ := s.secrets.Load(name)
		for _, key := range []string{"secret", "admin-token"} {
			value := data.(map[string]string)[key]
			if len(value) < 48 || values[value] {
				t.Errorf("%s of %s is short or repeated: %q", key, name, value)
			}
			values[value] = true
		}
	}
}

func TestRefusalIsAnError(t *testing.T) {
	_, err := startAPIServer(t).runJob(t, "other", "ringlimit")
	if err == nil || !strings.Contains(err.Error(), "403 Forbidden: secrets is forbidden") {
		t.Errorf("got %v, want the server's refusal", err)
	}
}
