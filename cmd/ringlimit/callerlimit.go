package main

import (
	"encoding/json"
	"errors"

	"github.com/spf13/pflag"
)

const limitExample = `{"name":"login","algorithm":"fixed_window","limit":5,"window_s":60}`

// limitFlag is the value of --limit. The node checks its fields.
type limitFlag struct{ to *json.RawMessage }

// bindLimit defines the flag --limit.
func bindLimit(f *pflag.FlagSet, to *json.RawMessage) {
	f.Var(limitFlag{to}, "limit", "limit to apply instead of the rules, in JSON such as "+limitExample)
	describeValue(f.Lookup("limit"), "a JSON object; write it like "+limitExample)
}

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
