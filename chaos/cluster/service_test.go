package cluster

import (
	"slices"
	"strings"
	"testing"
)

func TestServiceGetsTwoVariablesAndThoseOfFlags(t *testing.T) {
	c := &Cluster{Config: Config{Service: &Service{}, Flags: []string{"--split-wait=1m"}}, secretText: "text"}
	command := (&Node{cluster: c}).command(nil, 0)
	got := slices.DeleteFunc(command, func(word string) bool { return !strings.HasPrefix(word, "RINGLIMIT_") })
	want := []string{"RINGLIMIT_JOIN=nodes.chaos", "RINGLIMIT_SECRET=text", "RINGLIMIT_SPLIT_WAIT=1m"}
	if !slices.Equal(got, want) {
		t.Errorf("the variables are %q, want %q", got, want)
	}
}
