package limit

// AccountAttribute is the attribute by which a request names its account. If the client's entry in the rules has
// an account, that account applies instead.
const AccountAttribute = "account"

// ForAccount returns a request that stands for an account as a whole. Use it for a usage report, a reset or a
// lookup. A check always needs a key.
func ForAccount(name string) Request {
	return Request{Attributes: map[string]string{AccountAttribute: name}}
}
