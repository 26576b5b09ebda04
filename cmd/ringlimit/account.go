package main

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// accountFlag is --account, which is short for --attribute account=NAME.
type accountFlag struct{ attribute pflag.Value }

// Set implements pflag.Value.
func (a accountFlag) Set(name string) error {
	if name == "" {
		return errors.New("it is empty; give the name of the account")
	}
	return a.attribute.Set(limit.AccountAttribute + "=" + name)
}

// String implements pflag.Value.
func (accountFlag) String() string { return "" }

// Type implements pflag.Value.
func (accountFlag) Type() string { return "string" }

// orAccount lets --account take the place of the key that a command needs.
func orAccount(withKey cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case !cmd.Flags().Changed("account"):
			return withKey(cmd, args)
		case len(args) == 0:
			return nil
		case args[0] == "": // an unset variable in a script must not select the whole account
			return errors.New("KEY: is empty; give a key, or leave it out to select the whole account")
		}
		return withKey(cmd, args)
	}
}

// selectedBlock returns the entry for the argument of ban or unban, or for their --account.
func selectedBlock(cmd *cobra.Command, args []string, literal bool) (rules.ListEntry, error) {
	flag := cmd.Flag("account")
	name := flag.Value.String()
	switch {
	case !flag.Changed:
		return blockOf(args[0], literal)
	case len(args) > 0:
		return rules.ListEntry{}, errors.New("IP-OR-KEY cannot be combined with --account; pass one or the other")
	case name == "":
		return rules.ListEntry{}, errors.New("--account: is empty; give the name of the account")
	}
	return rules.ListEntry{Account: name}, validText(map[string]string{"--account": name})
}
