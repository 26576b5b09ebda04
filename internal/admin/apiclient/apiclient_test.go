package apiclient

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestErrorHasPositionsOnlyForAFile(t *testing.T) {
	const body = `{"detail":"two problems","errors":[
		{"field":"blocked","detail":"would be ignored","line":1,"column":1},
		{"field":"until","detail":"is in the past","line":2,"column":7}]}`
	refused := new(Error)
	if err := json.Unmarshal([]byte(body), refused); err != nil {
		t.Fatal(err)
	}
	if got, want := refused.Error(), "blocked: would be ignored\nuntil: is in the past"; got != want {
		t.Errorf("Error() = %q, want %q", got, want)
	}
	want := []string{"a.yaml:1:1: blocked: would be ignored", "a.yaml:2:7: until: is in the past"}
	if got := refused.Lines("a.yaml:"); !slices.Equal(got, want) {
		t.Errorf("Lines() = %q, want %q", got, want)
	}
}
