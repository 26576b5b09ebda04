package httpapi

import (
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
)

// checkRequest is a check as the client sent it.
type checkRequest struct {
	limit.Request
	explain  bool          // the client also wants to know which rules apply
	response bool          // the client also wants the response that the middleware would send
	ttl      time.Duration // of a reservation; 0: not given
	only     []string      // the rules that a refund goes to; nil: all rules that apply
}

// check reads a check that may have the given fields. what names the object in errors.
func (d *decoder) check(what string, fields fieldSet) (checkRequest, error) {
	var req checkRequest
	nullKey := false
	seen, err := d.fields(what, fields, func(f fieldSet) error {
		if f == fieldKey && d.json.PeekKind() == jsontext.KindNull { // response may follow, and make the key optional
			nullKey = true
			return d.skipToken()
		}
		return d.value(f, &req)
	})
	switch {
	case err != nil:
	case fields == usageFields && requests.IsForAccount(&req.Request) && (nullKey || seen&fieldKey == 0):
	case nullKey && !req.response:
		err = &limit.InputError{Field: "key", Problem: "is null; it must be a string"}
	case fields == usageFields && requests.IsForAccount(&req.Request):
		err = errEmptyKeyOfAccount()
	case seen&fieldKey == 0 && !req.response:
		err = errMissingKey()
	case fields&fieldResponse != 0:
		err = req.validateHolding()
	}
	return req, err
}

func errMissingKey() error {
	return &limit.InputError{Field: "key", Problem: "is missing; it must name who is limited"}
}

// errEmptyKeyOfAccount keeps an unset variable in a program from selecting a whole account.
func errEmptyKeyOfAccount() error {
	return &limit.InputError{Field: "key", Problem: "is empty; give a key, or leave it out to select the whole account"}
}

// validateHolding reports an error if a check has ttl_s without response, or estimate without ttl_s.
func (req *checkRequest) validateHolding() error {
	switch {
	case req.ttl > 0 && !req.response:
		return &limit.InputError{Field: "ttl_s", Problem: `needs "response": true; add that field, or send the request to /v1/reserve`}
	case req.Estimate > 0 && req.ttl == 0:
		return &limit.InputError{Field: "estimate", Problem: `needs ttl_s and "response": true; add those fields, or send the request to /v1/reserve`}
	}
	return nil
}

func (d *decoder) value(f fieldSet, req *checkRequest) (err error) {
	switch f {
	case fieldKey:
		req.Key, err = d.string("key")
	case fieldClient:
		req.Client, err = d.string("client")
	case fieldRoute:
		req.Route, err = d.string("route")
	case fieldTier:
		req.Tier, err = d.string("tier")
	case fieldCost:
		req.Cost, err = d.integer("cost", 0, limit.MaxCost)
		req.Cost = free.Encode(req.Cost)
	case fieldEstimate:
		req.Estimate, err = d.integer("estimate", 1, limit.MaxCost)
	case fieldTTL:
		req.ttl, err = d.ttl()
	case fieldIP:
		var text string
		if text, err = d.string("ip"); err == nil {
			req.IP, err = respond.ParseIP("ip", text)
		}
	case fieldLimit:
		req.Limit, err = d.callerLimit()
	case fieldAttributes:
		req.Attributes, err = d.attributes()
	case fieldPeek:
		req.Peek, err = d.bool("peek")
	case fieldSecret:
		req.Secret, err = d.bool("secret")
	case fieldReadable:
		req.Readable, err = d.bool("readable")
	case fieldClaimed:
		req.Claimed, err = d.bool("claimed")
	case fieldPreflight:
		req.Preflight, err = d.bool("preflight")
	case fieldUnverifiedIP:
		req.UnverifiedIP, err = d.bool("unverified_ip")
	case fieldExplain:
		req.explain, err = d.bool("explain")
	case fieldResponse:
		req.response, err = d.bool("response")
	case fieldLiteral:
		req.Literal, err = d.bool("literal")
	case fieldOnly:
		req.only, err = d.only()
	}
	return err
}
