package keyname

import (
	"testing"

	"pgregory.net/rapid"
)

// Stored data contains these names. They were computed with Python's hashlib.
func TestNamesNeverChange(t *testing.T) {
	for key, want := range map[string]string{
		"alice":                    "~ldQnpb6ueyAyFjeD",
		"sk_live_0123456789abcdef": "~yO67P4L-YDCd96ow.cdef",
		"Basic YW5uOmh1bnRlcjIy":   "~9n22iMcEUbAonAwk",
		"a key that ends in a/b?":  "~RJpfJTISC1im9PTE",
	} {
		if got := Hide(key); got != want {
			t.Errorf("Hide(%q) = %q, want %q", key, got, want)
		}
	}
}

func TestLawEveryNameIsRecognized(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.OneOf(rapid.String(), rapid.StringMatching(`\w{16,200}`)).Draw(t, "key")
		name := Hide(key)
		if !IsHidden(name) || IsHidden(name[1:]) || IsHidden(name+"x") || name != string(Append(nil, []byte(key))) {
			t.Errorf("%q has the name %q", key, name)
		}
	})
}

func TestCredentialHeaders(t *testing.T) {
	for name, want := range map[string]bool{
		"Authorization": true, "cookie": true, "X-API-Key": true, "Apikey": true, "X-Auth-Token": true, "CLIENT-SECRET": true,
		"X-Auth-User": false, "X-Tenant": false, "X-Real-IP": false,
	} {
		if IsCredentialHeader(name) != want {
			t.Errorf("IsCredentialHeader(%q) is not %v", name, want)
		}
	}
}
