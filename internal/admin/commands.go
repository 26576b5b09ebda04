package admin

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// resetCommands returns the commands that reset the client, if it has a limit of its own. A reset with a route
// leaves the other routes alone, and also empties counters that the route's clients share. So it comes second.
func resetCommands(req *limit.Request, found *status.Lookup) []status.Command {
	isReset := func(l status.ClientLimit) bool { return !l.Shared && l.OfAccount == requests.IsForAccount(req) }
	if !slices.ContainsFunc(found.Limits, isReset) {
		return nil
	}
	allRoutes := *req
	allRoutes.Route = ""
	commands := appendCommand(nil, "Give the quota back, and lift the blocks of block_for", resetArguments(&allRoutes))
	if req.Route == "" {
		return commands
	}
	return appendCommand(commands, "Reset the limits of this route, including any that all its clients share", resetArguments(req))
}

// accountCommands returns the command that resets the account of a key, if that account has a limit.
func accountCommands(req *limit.Request, found *status.Lookup) []status.Command {
	if requests.IsForAccount(req) || !slices.ContainsFunc(found.Limits, func(l status.ClientLimit) bool { return l.OfAccount }) {
		return nil
	}
	return appendCommand(nil, "Give the whole account its quota back", []string{"reset", "--account", found.Account})
}

func resetArguments(req *limit.Request) []string {
	var flags []string
	if req.IP.IsValid() {
		flags = append(flags, "--ip", cmp.Or(req.FullIP, req.IP).String()) // a block may name this one address
	}
	if req.Tier != "" {
		flags = append(flags, "--tier", req.Tier)
	}
	if req.Route != "" {
		flags = append(flags, "--route", req.Route)
	}
	for _, name := range slices.Sorted(maps.Keys(req.Attributes)) {
		if name == limit.AccountAttribute && req.Attributes[name] != "" {
			flags = append(flags, "--account", req.Attributes[name])
		} else {
			flags = append(flags, "--attribute", name+"="+req.Attributes[name])
		}
	}
	if req.Secret {
		flags = append(flags, "--secret")
	}
	if req.Literal {
		flags = append(flags, "--literal")
	}
	if requests.IsForAccount(req) {
		return append([]string{"reset"}, flags...)
	}
	if strings.HasPrefix(req.Key, "-") {
		return slices.Concat([]string{"reset"}, flags, []string{"--", req.Key})
	}
	return slices.Concat([]string{"reset", req.Key}, flags)
}

// unblockCommands returns a command that deletes each of the blocks.
func unblockCommands(blocks []status.Block) []status.Command {
	var commands []status.Command
	for _, b := range blocks {
		entry := rules.ListEntry{IP: b.IP, Client: b.Client, Account: b.Account, Route: b.Route}
		subject := b.IP + b.Client
		words := []string{"unban", subject}
		if entry == (rules.ListEntry{Account: b.Account}) {
			words = []string{"unban", "--account", b.Account}
		} else if plain, err := schema.ListEntryFor(subject); err != nil || plain != entry {
			words = []string{"rules", "delete", "--blocked", entry.Name()}
		} else if strings.HasPrefix(subject, "-") {
			words = []string{"unban", "--", subject}
		}
		purpose := "Unban the client"
		if b.Client == "" {
			purpose = "Unban all clients that match " + entry.Name()
		}
		commands = appendCommand(commands, purpose, words)
	}
	return commands
}

// appendCommand appends a ringlimit command, unless an argument has a NUL. A shell would cut the argument
// there, and the command would act on another client.
func appendCommand(commands []status.Command, purpose string, arguments []string) []status.Command {
	line := "ringlimit"
	for _, argument := range arguments {
		if strings.ContainsRune(argument, 0) {
			return commands
		}
		line += " " + shellQuote(argument)
	}
	return append(commands, status.Command{Purpose: purpose, Line: line})
}

var (
	plainWord = regexp.MustCompile(`^[\w:./-][\w@:=+,./-]*$`)
	// A backslash stays outside the quotes, because fish treats it as an escape inside them.
	quoteEscaper = strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`)
)

// shellQuote returns text as one word for a shell. Strangers choose keys, and an operator pastes the word into
// a terminal, so it contains no control characters.
func shellQuote(text string) string {
	switch {
	case plainWord.MatchString(text):
		return text
	case !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }):
		return "'" + quoteEscaper.Replace(text) + "'"
	}
	var escaped strings.Builder
	for _, b := range []byte(text) {
		if plainWord.Match([]byte{b}) {
			escaped.WriteByte(b)
		} else {
			fmt.Fprintf(&escaped, `\%03o`, b)
		}
	}
	return "$'" + escaped.String() + "'"
}
