package credentials

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/files/watch"
)

// maxSecretFiles bounds the entries of a directory of secrets, hidden ones included.
const maxSecretFiles = 100

type secretFile struct {
	name string
	data []byte
}

// readSecretFiles reads the files that names stand for. The sum covers their names and contents.
func readSecretFiles(names []string, pipes pipeCache) ([]secretFile, watch.Sum, error) {
	paths, err := secretFiles(names)
	if err != nil {
		return nil, watch.Sum{}, err
	}
	var files []secretFile
	var parts [][]byte
	for _, path := range paths {
		data, err := pipes.readFile(path, maxSecret)
		if err != nil {
			return nil, watch.Sum{}, err
		}
		files = append(files, secretFile{path, data})
		parts = append(parts, []byte(path), data)
	}
	return files, watch.Hash(parts...), nil
}

// secretFiles lists the files that names stand for. In a folder they are sorted by name; names with a
// leading dot are skipped, because Kubernetes keeps its own files under them.
func secretFiles(names []string) (files []string, err error) {
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil || !info.IsDir() {
			files = append(files, name) // reading the file reports what is wrong
			continue
		}
		entries, err := textfile.ReadDir(name, maxSecretFiles)
		if err != nil {
			return nil, err
		}
		before := len(files)
		for _, entry := range entries {
			if !strings.HasPrefix(entry, ".") {
				files = append(files, filepath.Join(name, entry))
			}
		}
		if len(files) == before {
			return nil, fmt.Errorf("%s: the directory is empty; want a file for each secret", name)
		}
	}
	return files, nil
}

// Secrets are the secrets of a cluster. Their files may change while the node runs; see [Store.WatchSecrets].
type Secrets struct {
	poll    pollFunc // nil if the secret comes from no file
	current [][]byte
	use     func(secrets ...[]byte) error // passes new secrets to the node; nil until there is a node
}

// OpenSecrets reads secrets, the latest first. Each name is a file with one secret, or a folder of such files.
func OpenSecrets(names []string, log *slog.Logger) (*Secrets, error) {
	s := new(Secrets)
	if len(names) == 0 {
		return s, nil
	}
	pipes := pipeCache{}
	read := func() ([]secretFile, watch.Sum, error) { return readSecretFiles(names, pipes) }
	poll, err := openContent(read, func(files []secretFile) error {
		var secrets [][]byte
		for _, file := range files {
			secret, err := parseSecret(file.name, file.data, log)
			if err != nil {
				return err
			}
			secrets = append(secrets, secret)
		}
		return s.replace(secrets)
	})
	s.poll = poll
	return s, err
}

// SecretsFromKey uses a private key that all nodes share as the cluster's secret. When the key is renewed, the
// previous key stays accepted, because nodes get the new file at different times.
func SecretsFromKey(file string) (*Secrets, error) {
	s := new(Secrets)
	var previous [][]byte
	poll, err := openFile(file, maxTokens, func(key []byte) error {
		if !bytes.Contains(key, []byte("PRIVATE KEY-----")) {
			return fmt.Errorf("%s: has no private key in PEM", file)
		}
		if len(previous) > 0 && bytes.Equal(key, previous[0]) {
			return nil // the file is back after it was missing or invalid
		}
		secrets := append([][]byte{key}, previous...)
		previous = secrets[:1]
		return s.replace(secrets)
	})
	s.poll = poll
	return s, err
}

// Current returns the secrets, the latest first. It must not be called during [Store.WatchSecrets].
func (s *Secrets) Current() [][]byte { return s.current }

func (s *Secrets) replace(secrets [][]byte) error {
	if s.use != nil {
		if err := s.use(secrets...); err != nil {
			return err
		}
	}
	s.current = secrets
	return nil
}

// WatchSecrets calls use whenever the files of the secrets change, until ctx ends.
func (c *Store) WatchSecrets(ctx context.Context, secrets *Secrets, use func(secrets ...[]byte) error) {
	if secrets.poll == nil {
		return
	}
	secrets.use = use
	c.watchFiles(ctx, map[string]pollFunc{"secret_file": secrets.poll})
}
