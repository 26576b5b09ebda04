package limit

// AccountAttribute is the attribute by which a request names its account. If the client's entry in the rules has
// an account, that account applies instead.
const AccountAttribute = "account"

// ForAccount returns a request that stands for an account as a whole. Use it for a usage report, a reset or a
// lookup. A check always needs a key.
func ForAccount(name string) Request {
	return Request{Attributes: map[string]string{AccountAttribute: name}}
}

// IsForAccount reports whether the request has an account but no key; see [ForAccount].
func (r *Request) IsForAccount() bool { return r.Key == "" && r.Attributes[AccountAttribute] != "" }

// ValidateQuery is like [Request.Validate], for a usage report, a reset or a lookup. These can have an account in
// place of a key.
func (r *Request) ValidateQuery() error {
	if !r.IsForAccount() {
		return r.Validate()
	}
	if r.Limit != nil {
		return &InputError{"key", "is missing; a limit in the request counts by key, not by account"}
	}
	withKey := *r
	withKey.Key = AccountAttribute
	return withKey.Validate()
}
