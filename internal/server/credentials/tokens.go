package credentials

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/front/access"
)

// openTokens reads a file with tokens, if there is one, and adds it to the watched files.
func (c *Store) openTokens(setting, name string, limit int, use func(name string, data []byte) error) error {
	if name == "" {
		return nil
	}
	poll, err := openFile(name, limit, func(data []byte) error {
		warnIfReadable(name, "token", c.log)
		c.usingTokens.Lock()
		defer c.usingTokens.Unlock()
		return use(name, data)
	})
	c.files[setting] = poll
	return err
}

var errSharedToken = errors.New("the same token is in token_file and admin_token_file, which would let a gateway change the rules; use separate tokens")

func (c *Store) useTokens(name string, data []byte) error {
	tokens, err := access.ParseTokens(data)
	if err == nil {
		err = checkTokenWords(data)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	case overlap(c.AdminTokens(), tokens):
		return errSharedToken
	}
	c.tokens = tokens
	c.Gate.SetTokens(tokens)
	return nil
}

func (c *Store) useAdminTokens(name string, data []byte) error {
	tokens, err := parseAdminTokens(data)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	case c.tokens != nil && overlap(tokens, c.tokens):
		return errSharedToken
	}
	c.adminTokens.Store(&tokens)
	return nil
}

// overlap reports whether an admin token is also a token of the check ports.
func overlap(admin []access.AdminToken, check *access.Tokens) bool {
	return slices.ContainsFunc(admin, func(t access.AdminToken) bool { return check.Has(t.Secret) })
}

// maxTokens is the size limit of a token file. It has room for ten thousand gateways.
const maxTokens = 1 << 20
