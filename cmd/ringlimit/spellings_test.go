package main

import (
	"testing"

	"github.com/spf13/pflag"
)

func TestEveryFlagAcceptsTheUsualSpellings(t *testing.T) {
	spellings := map[string][2]string{"bool": {"yes", "true"}, "duration": {"2 d", "48h0m0s"}, "int": {"010", "10"}}
	for _, cmd := range leafCommands(new(command).root()) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			spelling, ok := spellings[f.Value.Type()]
			if !ok {
				return
			}
			if err := f.Value.Set(spelling[0]); err != nil || f.Value.String() != spelling[1] {
				t.Errorf("%s --%s=%q gives %s, %v", cmd.CommandPath(), f.Name, spelling[0], f.Value, err)
			}
		})
	}
}
