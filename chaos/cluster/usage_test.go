package cluster

import (
	"maps"
	"strings"
	"testing"
)

const listedCounters = `{"progress":0.5}
{"counter":{"tier":"default","rule":"org","by":{"attribute org":"acme"},"used":7,"limit":3,"remaining":0}}
{"counter":{"tier":"default","rule":"user","client":"ann","used":2,"limit":5,"remaining":3}}
`

func TestReadUsage(t *testing.T) {
	usage, err := readUsage(strings.NewReader(listedCounters + `{"done":true}`))
	if err != nil || !maps.Equal(usage, map[string]int64{"acme": 7, "ann": 2}) {
		t.Errorf("the usage is %v, and the error is %v", usage, err)
	}
	for _, ending := range []string{"", `{"error":"an owner did not answer"}`} {
		if _, err := readUsage(strings.NewReader(listedCounters + ending)); err == nil {
			t.Errorf("a list that ends with %q was accepted", ending)
		}
	}
}
