package apiclient

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/clientname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// lookupRequest is the body of POST /v1/lookup.
type lookupRequest struct {
	Search     string            `json:"search,omitempty"`
	Subject    status.Subject    `json:"subject,omitzero"`
	Key        string            `json:"key,omitempty"`
	IP         string            `json:"ip,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
	Literal    bool              `json:"literal,omitempty"`
}

func (c *Client) lookUp(ctx context.Context, asked lookupRequest) (found status.Lookup, err error) {
	body, _ := json.Marshal(asked) // strings only
	response, err := c.Send(ctx, Request{Method: http.MethodPost, Path: admin.LookupPath, Body: body})
	if err != nil {
		return found, err
	}
	err = c.Decode(response.Body, &found)
	return found, err
}

// Search asks the node which client an operator means by a text.
func (c *Client) Search(ctx context.Context, typed string) (status.Lookup, error) {
	return c.lookUp(ctx, lookupRequest{Search: typed})
}

// SearchDescriptors is like [Client.Search], but reads the text only as a value in Envoy's descriptors.
func (c *Client) SearchDescriptors(ctx context.Context, value string) (status.Lookup, error) {
	return c.lookUp(ctx, lookupRequest{Subject: status.Subject{Kind: status.DescriptorSubject, Name: value}})
}

// fewBans is the number of bans that take about as long to download as a lookup, which searches the cluster's counters.
const fewBans = 1_000

func (c *Client) hasFewBans(ctx context.Context) bool {
	body, err := c.Get(ctx, "/v1/bans?max=1")
	var list admin.BanList
	return err == nil && c.Decode(body, &list) == nil && list.Total+list.Published <= fewBans
}

// bansFor returns at least the entries of blocked that match a request.
func (c *Client) bansFor(ctx context.Context, req *limit.Request) (entries []rules.ListEntry, err error) {
	if c.hasFewBans(ctx) {
		return c.List(ctx, rules.BlockedEntity)
	}
	asked := lookupRequest{Key: req.Key, Attributes: req.Attributes, Literal: true}
	inKey, _ := clientname.Network(req.Key) // without an IP, the node would assume that of a recent denial
	if ip := cmp.Or(req.IP, inKey.Addr()); ip.IsValid() {
		asked.IP = ip.String()
	}
	found, err := c.lookUp(ctx, asked)
	if err != nil { // a node can show its rules even if it cannot read counters
		return c.List(ctx, rules.BlockedEntity)
	}
	for _, b := range found.Blocks {
		entries = append(entries, rules.ListEntry{IP: b.IP, Client: b.Client, Account: b.Account, Route: b.Route, Until: b.Until})
	}
	return entries, nil
}

// networkEntry returns the name of the client's entry for the smallest network around an address, or "" if there is
// none. It returns false if the node does not tell.
func (c *Client) networkEntry(ctx context.Context, addr string) (name string, known bool) {
	key := address.KeyPrefix + addr // in this form, a key gets the entry whether or not it is claimed
	found, err := c.lookUp(ctx, lookupRequest{Key: key, Literal: true})
	_, isNetwork := clientname.Network(found.Entry)
	isOnlyForKey := found.Entry == key || found.Entry != "" && !isNetwork
	return found.Entry, err == nil && !isOnlyForKey
}
