package main

import (
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

// allTiersUsage describes --tier for the commands that look for the client in all tiers.
const allTiersUsage = "tier of the client (default: every tier in which the client has usage)"

func bindLiteralKey(f *pflag.FlagSet, literal *bool) {
	f.BoolVar(literal, "literal", false, "take the key exactly as written, even if it looks like an IP address")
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
