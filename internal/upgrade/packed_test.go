package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// sample is a canonical body and the packed form that a release made of it.
type sample struct {
	name         schema.EntityName
	body, packed []byte
}

// samplesOf reads the golden file that a release has written. Stored rules have these bytes, so never regenerate it.
func samplesOf(t *testing.T, release string) []sample {
	t.Helper()
	golden, err := os.ReadFile("testdata/" + release + ".golden")
	if err != nil || len(golden) == 0 {
		t.Fatalf("%d bytes, %v", len(golden), err)
	}
	var samples []sample
	for line := range strings.Lines(string(golden)) {
		var s sample
		if _, err := fmt.Sscanf(line, "%s %s %q %q", &s.name.Kind, &s.name.Name, &s.body, &s.packed); err != nil {
			t.Fatal(err)
		}
		samples = append(samples, s)
	}
	return samples
}

func TestPackedFormIsFrozen(t *testing.T) {
	const frozen = "[counter always block_for starts] [overrides billing_day]"
	if got := fmt.Sprint(packedRuleFields, packedClientFields); got != frozen {
		t.Errorf("the packed fields are %s; give a new field an ordinary encoding and a level instead", got)
	}
	for _, s := range slices.Concat(samplesOf(t, "0.3.0"), samplesOf(t, "0.5.0")) {
		if got := Pack(s.name, s.body); !bytes.Equal(got, s.packed) {
			t.Errorf("%s is packed as\n%q, want\n%q", s.name, got, s.packed)
		}
		if got := Unpack(s.name, s.packed); !bytes.Equal(got, s.body) {
			t.Errorf("%s is unpacked as\n%s, want\n%s", s.name, got, s.body)
		}
		if got := Unpack(s.name, s.body); !bytes.Equal(got, s.body) {
			t.Errorf("unpacking changed the canonical body of %s to %s", s.name, got)
		}
	}
}

// Version 0.4.0 unpacks an entity with joinPacked. It must find the disguises of version 0.5.0 still in place, even
// inside the remainder, and pass them on unchanged.
func TestLaterDisguisesAreKeptInTheRemainder(t *testing.T) {
	for _, s := range samplesOf(t, "0.5.0") {
		older := joinPacked(s.name, s.packed)
		if got, want := bytes.Count(older, []byte(`"\u0061uto"`)), bytes.Count(s.body, []byte(`"async"`)); got != want {
			t.Errorf("%s has %d disguised values, want %d", older, got, want)
		}
		hasTemporary := s.name.Name == "alice" || s.name.Name == "acme"
		if bytes.Contains(older, []byte(`"\u0074emporary override 1":`)) != hasTemporary {
			t.Errorf("version 0.4.0 reads %s as %s", s.body, older)
		}
		if !bytes.Equal(Pack(s.name, older), s.packed) {
			t.Errorf("version 0.4.0 passes %s on in another form", older)
		}
	}
}

// Every entry is packed when its checksum is computed, and most entries need no disguise.
func TestPlainBodyIsNotCopied(t *testing.T) {
	name := schema.EntityName{Kind: clientKind, Name: "alice"}
	body := []byte(`{"tier":"pro","rules":[{"name":"a","by":["client"],"limit":5,"durability":"auto"}]}`)
	if got := Unpack(name, Pack(name, body)); len(got) != len(body) || &got[0] != &body[0] {
		t.Errorf("the result is a copy: %s", got)
	}
}

// Nodes compare the sums of packed bodies, so all versions must pack alike.
func TestPackedFormNeverChanges(t *testing.T) {
	body := `{"tier":"pro","billing_day":17,"rules":[{"name":"a","counter":"c","by":["client"],"always":true,"limit":5}]}`
	const (
		wantOlder = `{"tier":"pro","rules":[{"name":"a","by":["client","route"],"limit":5,"route_pattern":"*"}]}`
		wantRest  = `{"f":[{"i":1,"k":"billing_day","v":17}],"r":[{"i":0,"a":["by","route_pattern"],` +
			`"f":[{"i":1,"k":"counter","v":"c"},{"i":2,"k":"by","v":["client"]},{"i":3,"k":"always","v":true}]}]}`
		openingBrace = "\t\n\r\n"
	)
	packed := Pack(schema.EntityName{Kind: clientKind, Name: "alice"}, []byte(body))
	if !bytes.HasPrefix(packed, []byte(wantOlder+openingBrace)) {
		t.Fatalf("the packed form is %q", packed)
	}
	if rest := readBlanks(packed[len(wantOlder):]); string(rest) != wantRest {
		t.Errorf("the remainder is %s", rest)
	}
}

// Whatever a peer sends, unpacking must not panic, and a remainder is used only if it packs to the same bytes.
func FuzzUnpackEntity(f *testing.F) {
	name := schema.EntityName{Kind: clientKind, Name: "alice"}
	for _, body := range []string{
		`{"tier":"pro","billing_day":17,"overrides":{"monthly":{"limit":9,"durability":"disk"}},"rules":[]}`,
		`{"rules":[{"name":"a","counter":"c","by":["client"],"always":true,"durability":"disk"}]}`,
		`{"rules":[{"name":"a","by":["route"]},{"name":"b","by":["everyone"]}]}`,
	} {
		older, rest := splitOlder(name, []byte(body))
		f.Add(DisguiseDisk(older), encode(rest))
	}
	f.Add([]byte(`{"rules":[null,5]}`), []byte(`{"f":[{"i":-1,"k":"rules"}],"r":[{"i":9,"o":true}]}`))
	f.Add([]byte(`{"rules":[{}]}`), []byte(`{"r":[{"i":0,"a":["x"],"f":[{"i":99,"k":"always"}]}]}`))
	f.Add([]byte(nil), []byte(`null`))
	f.Fuzz(func(t *testing.T, older, rest []byte) {
		packed := appendBlanks(slices.Clone(older), rest)
		body := Unpack(name, packed)
		if !bytes.Equal(body, RevealDisk(packed)) && !bytes.Equal(Pack(name, body), packed) {
			t.Errorf("%q became %q", packed, body)
		}
	})
}
