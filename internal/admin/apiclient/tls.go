package apiclient

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
)

// connectionError returns the cause of a failed request. If the cause is a mistake with TLS, it says what to do.
func connectionError(err error) error {
	err = withoutURL(err)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("%w; pass the CA of the node's certificate with --ca", err)
	}
	if _, otherName := errors.AsType[x509.HostnameError](err); otherName {
		return fmt.Errorf("%w; use an address that the node's certificate lists", err)
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("%w; the node does not use TLS, so give its address with http://", err)
	}
	return err
}

// demandsTLS reports whether body is what a port with TLS answers to a request without TLS.
func demandsTLS(body []byte) bool {
	return bytes.Contains(body, []byte("HTTP request to an HTTPS server"))
}
