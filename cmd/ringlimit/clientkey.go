package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

// The descriptions of flags that several commands have.
const (
	routeUsage        = `route of the request, such as "POST /v1/charges"`
	oneTierUsage      = `tier of the client (default: the client's assigned tier, or else the tier "default")`
	allTiersUsage     = "tier of the client (default: every tier in which the client has usage)"
	secretUsage       = "mark KEY as confidential, so that nodes store and show only its hash" //nolint:gosec // not a secret
	literalUsage      = "take the key exactly as written, even if it looks like an IP address"
	wholeAccountUsage = "account of the client; without a key, the account as a whole"
)

// clientRequest is the body of a POST to /v1/check, /v1/usage or /v1/reset. A field that is a pointer may be sent
// although it is empty or invalid, so that the node explains the mistake.
type clientRequest struct {
	Readable bool `json:"readable"` // always sent, so that a node that is too old refuses the request

	Key         *string           `json:"key,omitempty"`
	Route       string            `json:"route,omitempty"`
	Tier        string            `json:"tier,omitempty"`
	Cost        *int64            `json:"cost,omitempty"`
	IP          string            `json:"ip,omitempty"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	Secret      bool              `json:"secret,omitempty"`
	Peek        bool              `json:"peek,omitempty"`
	Literal     bool              `json:"literal,omitempty"`
	Limit       json.RawMessage   `json:"limit,omitempty"`
	Rule        *string           `json:"rule,omitempty"`
	Domain      string            `json:"domain,omitempty"`
	Descriptors []string          `json:"descriptors,omitempty"`

	key   string   // the argument KEY
	pairs []string // the values of --attribute
}

// bind defines the flags that describe a client.
func (r *clientRequest) bind(f *pflag.FlagSet, tierUsage, accountUsage string) {
	f.StringVar(&r.Tier, "tier", "", tierUsage)
	f.StringVar(&r.IP, "ip", "", "IP address of the client")
	f.StringArrayVar(&r.pairs, "attribute", nil, "attribute of the client, such as org=acme (repeatable)")
	f.Var(accountFlag{f.Lookup("attribute").Value}, "account", accountUsage)
	f.BoolVar(&r.Literal, "literal", false, literalUsage)
	f.Var(limitFlag{&r.Limit}, "limit", "limit to apply instead of the rules, in JSON such as "+limitExample)
	describeValue(f.Lookup("limit"), "a JSON object; write it like "+limitExample)
}

// complete adds the key and the attributes, and checks that all texts can be sent as JSON.
func (r *clientRequest) complete(args []string) (err error) {
	if len(args) > 0 && args[0] != "" {
		r.key = args[0]
		r.Key = &r.key
	}
	r.Attributes, err = parseAttributes(r.pairs)
	if err != nil {
		return err
	}
	return validText(map[string]string{
		"KEY": r.key, "--route": r.Route, "--tier": r.Tier, "--ip": r.IP,
		"--descriptor": strings.Join(r.Descriptors, " "),
	})
}

// withAddress returns a copy of the request whose IP address defaults to the one in its key.
func (r clientRequest) withAddress() clientRequest {
	r.IP = cmp.Or(r.IP, addressInKey(r.key, r.Literal))
	return r
}

// addressInKey returns the IP address that a key on the command line stands for, or "" if it is an ordinary key.
// The address is complete, because only the node knows how to cut it.
func addressInKey(key string, literal bool) string {
	req := limit.Request{Key: key, Literal: literal}
	for _, bits := range []int{128, customer.DefaultIPv6Prefix} { // a single address, or a client's network
		reader := customer.Reader{IPv6Prefix: bits}
		if addr, ok := reader.Address(&req); ok {
			return addr.String()
		}
	}
	return ""
}

// brokenAddress returns an error if a key on the command line looks like a mistyped address. A real client may have
// such a key, so a command fails with this error only if it has found no client.
func brokenAddress(key string, literal bool) error {
	return customer.CheckTyped(&limit.Request{Key: key, Literal: literal}, "add --literal")
}

// parseAttributes reads the values of --attribute.
func parseAttributes(pairs []string) (map[string]string, error) {
	attributes := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--attribute: %q is not a pair; write it like org=acme", pair)
		}
		if _, twice := attributes[name]; twice {
			return nil, fmt.Errorf("--attribute: %q is set twice; pass it only once", name)
		}
		attributes[name] = value
	}
	return attributes, validText(map[string]string{"--attribute": strings.Join(pairs, " ")})
}

const limitExample = `{"name":"login","algorithm":"fixed_window","limit":5,"window_s":60}`

// limitFlag is the value of --limit. The node checks its fields.
type limitFlag struct{ to *json.RawMessage }

func (l limitFlag) String() string { return string(*l.to) }

func (l limitFlag) Type() string { return "JSON" }

func (l limitFlag) Set(text string) error {
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &object) != nil {
		return errors.New("it must be a JSON object, such as " + limitExample)
	}
	*l.to = json.RawMessage(text)
	return nil
}

// A searchResult is the response to a request that searches the cluster for a client.
type searchResult interface{ foundNoClient() bool }

// searchClient sends the request of usage or reset to either port. It decodes the response into result, and returns its body.
func (c *command) searchClient(cmd *cobra.Command, args []string, path string, req *clientRequest, result searchResult) ([]byte, error) {
	if err := req.complete(args); err != nil {
		return nil, err
	}
	node, err := c.eitherPortClient(cmd.Flags())
	if err != nil {
		return nil, err
	}
	body, err := node.Post(cmd.Context(), path+"?search=true", req.withAddress(), result)
	if err == nil && result.foundNoClient() {
		err = brokenAddress(req.key, req.Literal)
	}
	return body, err
}
