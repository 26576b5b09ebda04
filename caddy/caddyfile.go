package caddylimit

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/internal/duration"
)

func init() {
	httpcaddyfile.RegisterHandlerDirective("ringlimit", func(h httpcaddyfile.Helper) (caddyhttp.MiddlewareHandler, error) {
		handler := new(Handler)
		return handler, handler.UnmarshalCaddyfile(h.Dispenser)
	})
	// So that guessing passwords is limited, too.
	httpcaddyfile.RegisterDirectiveOrder("ringlimit", httpcaddyfile.Before, "basic_auth")
	httpcaddyfile.RegisterGlobalOption(appName, func(d *caddyfile.Dispenser, earlier any) (any, error) {
		if earlier != nil {
			return nil, d.Err("ringlimit: is set twice; a Caddy process can run only one node")
		}
		app := new(App)
		err := app.UnmarshalCaddyfile(d)
		return httpcaddyfile.App{Name: appName, Value: caddyconfig.JSON(app, nil)}, err
	})
}

// UnmarshalCaddyfile implements caddyfile.Unmarshaler.
func (h *Handler) UnmarshalCaddyfile(d *caddyfile.Dispenser) error {
	d.Next()
	h.Nodes = d.RemainingArgs()
	return options{
		"key":           list(&h.Key),
		"user":          text(&h.User),
		"tier":          text(&h.Tier),
		"attributes":    pairs(&h.Attributes),
		"missing":       text(&h.Missing),
		"address_limit": text(&h.AddressLimit),
		"ipv6_prefix":   one(&h.IPv6Prefix, strconv.Atoi),
		"when_gone":     text(&h.WhenGone),
		"refusal":       text(&h.Refusal),
		"cost_header":   text(&h.CostHeader),
		"timeout":       one(&h.Timeout, parseDuration),
		"token_file":    text(&h.TokenFile),
		"tls": func(d *caddyfile.Dispenser) error {
			h.TLS = new(TLS)
			return options{"ca": text(&h.TLS.CA), "cert": text(&h.TLS.Cert), "key": text(&h.TLS.Key)}.read(d)
		},
		"max_retry_wait": one(&h.MaxRetryWait, parseDuration),

		"trusted_proxies":  list(&h.TrustedProxies),
		"client_ip_header": text(&h.ClientIPHeader),
		"proxy_count":      one(&h.ProxyCount, strconv.Atoi),
	}.read(d)
}

// UnmarshalCaddyfile implements caddyfile.Unmarshaler.
func (a *App) UnmarshalCaddyfile(d *caddyfile.Dispenser) error {
	d.Next()
	return options{
		"rules":            text(&a.Rules),
		"secret_file":      list(&a.SecretFiles),
		"name":             text(&a.Name),
		"peer":             text(&a.Peer),
		"gossip":           text(&a.Gossip),
		"advertise":        text(&a.Advertise),
		"join":             list(&a.Join),
		"expect":           one(&a.Expect, strconv.Atoi),
		"cluster":          text(&a.Cluster),
		"zone":             text(&a.Zone),
		"data_dir":         text(&a.DataDir),
		"memory":           one(&a.Memory, parseSize),
		"deadline":         one(&a.Deadline, parseDuration),
		"forwarder":        flag(&a.Forwarder),
		"leases":           flag(&a.Leases),
		"names":            text(&a.Names),
		"ignore_path_case": flag(&a.IgnorePathCase),
		"require_peer_tls": flag(&a.RequirePeerTLS),
		"admin":            text(&a.Admin),
		"admin_token_file": text(&a.AdminTokenFile),

		"drain_timeout":     one(&a.DrainTimeout, parseDuration),
		"split_wait":        one(&a.SplitWait, parseOptionalDuration),
		"fallback_capacity": one(&a.FallbackCapacity, parseInt64),
		"caller_limits":     one(&a.CallerLimits, parseOptionalBool),
		"log_refusals":      text(&a.LogRefusals),
		"log_quotas":        text(&a.LogQuotas),

		"peer_tls":  text(&a.PeerTLS),
		"peer_ca":   text(&a.PeerCA),
		"peer_name": text(&a.PeerName),
		"peer_cert": text(&a.PeerCert),
		"peer_key":  text(&a.PeerKey),

		"region":        text(&a.Region),
		"region_listen": text(&a.RegionListen),
		"region_cert":   text(&a.RegionCert),
		"region_key":    text(&a.RegionKey),
		"region_ca":     text(&a.RegionCA),
	}.read(d)
}

// option reads the arguments behind its name.
type option func(*caddyfile.Dispenser) error

// options are those of a block, by name.
type options map[string]option

// read reads the block that follows, if there is one.
func (o options) read(d *caddyfile.Dispenser) error {
	if d.NextArg() {
		return d.ArgErr()
	}
	for nesting := d.Nesting(); d.NextBlock(nesting); {
		read, known := o[d.Val()]
		if !known {
			return d.Errf("unknown option %q; expected one of: %s", d.Val(), strings.Join(slices.Sorted(maps.Keys(o)), ", "))
		}
		if err := read(d); err != nil {
			return err
		}
	}
	return nil
}

func one[T any](to *T, parse func(string) (T, error)) option {
	return func(d *caddyfile.Dispenser) (err error) {
		name, value := d.Val(), ""
		if !d.AllArgs(&value) {
			return d.Errf("%s: takes one value", name)
		}
		if *to, err = parse(value); err != nil {
			return d.Errf("%s: %v", name, err)
		}
		return nil
	}
}

func text(to *string) option { return one(to, func(s string) (string, error) { return s, nil }) }

func list(to *[]string) option {
	return func(d *caddyfile.Dispenser) error {
		name, values := d.Val(), d.RemainingArgs()
		if len(values) == 0 {
			return d.Errf("%s: takes one or more values", name)
		}
		*to = append(*to, values...)
		return nil
	}
}

// pairs reads a block in which each line has a name and a value.
func pairs(to *map[string]string) option {
	return func(d *caddyfile.Dispenser) error {
		block := d.Val()
		if d.NextArg() {
			return d.Errf("%s: takes a block with lines like: org header:X-Org-Id", block)
		}
		if *to == nil {
			*to = map[string]string{}
		}
		for nesting := d.Nesting(); d.NextBlock(nesting); {
			name, value := d.Val(), ""
			if !d.AllArgs(&value) {
				return d.Errf("%s: %s: takes one value", block, name)
			}
			if _, twice := (*to)[name]; twice {
				return d.Errf("%s: %s: is set twice", block, name)
			}
			(*to)[name] = value
		}
		return nil
	}
}

func parseOptionalBool(text string) (*bool, error) {
	value, err := strconv.ParseBool(text)
	if err != nil {
		return nil, fmt.Errorf("is %q; it must be true or false", text)
	}
	return &value, nil
}

func flag(to *bool) option {
	return func(d *caddyfile.Dispenser) error {
		if name := d.Val(); d.NextArg() {
			return d.Errf("%s: takes no value", name)
		}
		*to = true
		return nil
	}
}

func parseInt64(s string) (int64, error) { return strconv.ParseInt(s, 10, 64) }

func parseDuration(s string) (caddy.Duration, error) {
	d, err := duration.Parse(s)
	return caddy.Duration(d), err
}

func parseOptionalDuration(s string) (*caddy.Duration, error) {
	d, err := parseDuration(s)
	return &d, err
}

func parseSize(s string) (int64, error) {
	size, err := humanize.ParseBytes(s)
	if err == nil && int64(size) < 0 {
		err = errors.New("is too large")
	}
	return int64(size), err
}
