package match_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/upgrade"

	"pgregory.net/rapid"
)

// A version that does not know the value disk reads a packed body as one with sync.
func TestPackedBodyIsSyncForOlderVersions(t *testing.T) {
	const rule = `{"name":"%s","by":["client"],"algorithm":"token_bucket","limit":5,"window":"1h","burst":5,"on_failure":"local","durability":"%s","on_missing":"skip","retry_jitter":"full"}`
	with := func(durability string) []byte {
		return fmt.Appendf(nil, `{"rules":[`+rule+`,`+rule+`]}`, "a", durability, "b", "none")
	}
	packed := upgrade.DisguiseDisk(with("disk"))
	if bytes.Contains(packed, []byte("disk")) {
		t.Errorf("an older version would refuse %s", packed)
	}
	read, err := ParseTierBody("free", packed, nil) // reads a body as they do
	if err != nil || !bytes.Equal(read, with("sync")) {
		t.Errorf("it is read as %s, %v", read, err)
	}
}

// Whatever stands in a canonical body, it comes back, and only with disk does it travel in another form.
func TestLawPack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"a", `"durability":"disk"`, `"durability":"\u0073ync"`, `\"durability\":\"\u0073ync\"`, "durability"}).Draw(t, "name")
		durability := rapid.SampledFrom([]string{"auto", "sync", "disk", "none"}).Draw(t, "durability")
		text := fmt.Sprintf("tiers: {free: [{name: %q, algorithm: token_bucket, limit: 5, window: 1h, durability: %s}]}", name, durability)
		body, _ := parse(t, text).TierJSON("free")
		packed := upgrade.DisguiseDisk(body)
		if back := upgrade.RevealDisk(packed); !bytes.Equal(back, body) {
			t.Fatalf("%s\nbecame %s\nand then %s", body, packed, back)
		}
		if same := bytes.Equal(packed, body); same != (durability != "disk") {
			t.Fatalf("%s\ntravels as %s", body, packed)
		}
	})
}

// Version 0.4.0 does not reverse the disguise of async. It must read the value as auto, and passes it on unchanged.
func TestAsyncTravelsAsAuto(t *testing.T) {
	const file = `
tiers:
  plain: [{name: a, algorithm: token_bucket, limit: 5, window: 1s, durability: DURABILITY}]
  packed:
    - {name: a, algorithm: token_bucket, limit: 5, window: 1s, durability: DURABILITY, always: true}
    - {name: b, algorithm: token_bucket, limit: 5, window: 1s, durability: disk}
    - {name: c, algorithm: token_bucket, limit: 5, window: 1s, by: [account]}
clients:
  alice: {tier: packed, overrides: {b: {durability: DURABILITY}}}
accounts:
  acme: {tier: packed, overrides: {c: {durability: DURABILITY}}}
`
	async := parse(t, strings.ReplaceAll(file, "DURABILITY", "async"))
	auto := parse(t, strings.ReplaceAll(file, "DURABILITY", "auto"))
	for name, body := range async.Entities() {
		packed := upgrade.Pack(name, body)
		if back := upgrade.Unpack(name, packed); !bytes.Equal(back, body) {
			t.Errorf("%s became %s", body, back)
		}
		older := bytes.ReplaceAll(body, []byte(`"async"`), []byte(`"\u0061uto"`))
		if !bytes.Equal(upgrade.Pack(name, older), packed) {
			t.Errorf("version 0.4.0 passes %s on in another form", older)
		}
		read, err := auto.With(map[EntityName][]byte{name: older})
		if err != nil {
			t.Fatal(err)
		}
		got, _ := read.Entity(name)
		if want, _ := auto.Entity(name); !bytes.Equal(got, want) {
			t.Errorf("version 0.4.0 reads %s as %s, want %s", older, got, want)
		}
	}
}
