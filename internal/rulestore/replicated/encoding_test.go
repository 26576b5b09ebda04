package replicated

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func encode(entries []entry) []byte {
	var content bytes.Buffer
	_ = Encode(&content, slices.Values(entries))
	return content.Bytes()
}

func TestFileRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		entries := rapid.SliceOf(rapid.Custom(func(t *rapid.T) entry {
			e := entry{
				nameOf(rapid.StringMatching(`[a-z]{1,8}`).Draw(t, "kind"), rapid.StringN(1, 20, 512).Draw(t, "name")),
				Version{rapid.Uint64Max(MaxCount).Draw(t, "count"), rapid.StringN(1, 8, 128).Draw(t, "node")}, nil,
			}
			if rapid.Bool().Draw(t, "alive") {
				e.Body = []byte(rapid.StringN(1, -1, -1).Draw(t, "body"))
			}
			return e
		})).Draw(t, "entries")
		got, err := Decode[format](encode(entries))
		if err != nil || len(got) != len(entries) {
			t.Fatal(err)
		}
		for i, e := range entries {
			if got[i].Stamp() != e.Stamp() || !bytes.Equal(got[i].Body, e.Body) {
				t.Fatalf("%+v became %+v", e, got[i])
			}
		}
	})
}

// What decodes is right, and encodes to the same.
func FuzzFile(f *testing.F) {
	f.Add([]byte(`[{"kind":"tier","name":"free","count":1,"node":"a","body":"{}"},{"kind":"client","name":"x","count":2,"node":"b","body":null}]`))
	f.Add([]byte("[]"))
	f.Fuzz(func(t *testing.T, content []byte) {
		entries, err := Decode[format](content)
		if err != nil {
			return
		}
		again, err := Decode[format](encode(entries))
		if err != nil || len(again) != len(entries) {
			t.Fatalf("%q: %v", content, err)
		}
	})
}

// The file is read as package json would read it at once.
func TestDecodeTakesOnlyAWholeArray(t *testing.T) {
	const item = `{"kind":"tier","name":"a","count":1,"node":"n","body":null}`
	for _, content := range []string{
		"", "null", "[]", "[\n]\n", "{}", "1", "[", "[}", "[]]", "[] []", "[1]", "null x",
		"[" + item + "]", "[" + item, "[" + item + ",", "[" + item + ",]", "[" + item + item + "]", "[," + item + "]",
	} {
		var want []entryJSON
		wantErr := json.Unmarshal([]byte(content), &want)
		got, err := Decode[format]([]byte(content))
		if (err == nil) != (wantErr == nil) || err == nil && len(got) != len(want) {
			t.Errorf("%q: got %d entries, %v; want %d, %v", content, len(got), err, len(want), wantErr)
		}
	}
}

// The screen counts no more than a decoder finds, so it refuses no file within the limits.
func FuzzScreen(f *testing.F) {
	f.Add(`a"\,[{`+"\x00\u2028", 3)
	f.Fuzz(func(t *testing.T, text string, split int) {
		content, _ := json.Marshal([]map[string]string{{"": text}, {"": text}})
		var decoded []map[string]string
		if err := json.Unmarshal(content, &decoded); err != nil {
			t.Fatal(err)
		}
		var s screen
		at := uint(split) % uint(len(content))
		_, _ = s.Write(content[:at])
		_, _ = s.Write(content[at:])
		if s.commas != 1 || s.depth != 0 || s.inString || s.text > 2*len(decoded[0][""]) {
			t.Errorf("%s: %+v", content, s)
		}
	})
}
