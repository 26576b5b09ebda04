package status

// Mistake is a way in which a caller, such as a gateway, can be misconfigured.
type Mistake string

const (
	PlainToTLS      Mistake = "plain_to_tls"     // it sent plain text to a port that uses TLS
	TLSToPlain      Mistake = "tls_to_plain"     // it began TLS on a port that does not use TLS
	FailedHandshake Mistake = "failed_handshake" // its TLS handshake failed
	UnusedTLS       Mistake = "unused_tls"       // it hung up right after the TLS handshake
	WrongPort       Mistake = "wrong_port"       // it used the protocol or the paths of another port
	WrongPath       Mistake = "wrong_path"       // it forwarded a request to a path that does not accept it
	UntrustedProxy  Mistake = "untrusted_proxy"  // its clients were counted under its own address
	MissingKey      Mistake = "missing_key"      // it forwarded a request without a key
	MissingRoute    Mistake = "missing_route"    // it forwarded a request without its route, although rules depend on routes
	InvalidHeader   Mistake = "invalid_header"   // it forwarded a request with a repeated or invalid header

	// WrongCredentials is a missing or wrong token or certificate. [Health].Unauthorized counts it.
	WrongCredentials Mistake = "wrong_credentials"
)
