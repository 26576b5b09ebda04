package apiclient

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/front/adminfront"
)

// unknownPathDetails are the details with which nodes refuse a path that has no endpoint.
var unknownPathDetails = []string{"there is nothing at this path", "no such path"}

// unknownFlagDetails are the beginnings of the details with which older versions refuse what a newer flag sends.
// The field that each one names is also the name of the flag.
var unknownFlagDetails = []string{
	"limit: is not a field here",
	"limit: is not a parameter here",
	"attribute: is not a parameter here",
	"attribute: is there twice",
	"literal: unknown",
}

// IsUnsupported reports whether a node has no endpoint for the request.
func IsUnsupported(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.unknownPath
}

func isCustomerPath(path string) bool {
	return strings.HasPrefix(path, "/v1/clients/") || strings.HasPrefix(path, "/v1/accounts/")
}

// adviseUpgrade rewords a refusal that means that the node is too old for the command or for one of its flags.
func (c *Client) adviseUpgrade(req *http.Request, problem *Error) {
	beginsDetail := func(text string) bool { return strings.HasPrefix(problem.Detail, text) }
	isUnknownPath := problem.Status == http.StatusNotFound && slices.Contains(unknownPathDetails, problem.Detail)
	switch {
	case isUnknownPath && strings.HasPrefix(req.URL.Path, adminfront.DryRunPrefix):
		problem.unknownPath = true
		problem.Detail = c.Base + " does not support --dry-run, and has changed nothing; check the port, or upgrade that node"
	case problem.Status == http.StatusMethodNotAllowed && req.Method == http.MethodPatch && isCustomerPath(req.URL.Path), isUnknownPath:
		problem.unknownPath = true
		problem.Detail = c.Base + " does not support this command; check the port, or upgrade that node"
	case problem.Status == http.StatusBadRequest && slices.ContainsFunc(unknownFlagDetails, beginsDetail):
		problem.Detail = fmt.Sprintf("%s does not support --%s for this command; upgrade that node", c.Base, problem.Field)
	}
}
