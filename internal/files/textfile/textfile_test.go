package textfile

import (
	"bytes"
	"encoding/binary"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// inUTF16 returns the text in UTF-16, as an editor saves it.
func inUTF16(text string, order binary.AppendByteOrder) (data []byte) {
	for _, unit := range append([]uint16{0xfeff}, utf16.Encode([]rune(text))...) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

// However a text is saved, the result is the same.
func TestLawSavedText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOf(rapid.RuneFrom([]rune("tiers: {limit}\r\n#äß€𝄞"))).Draw(t, "text")
		for how, data := range map[string][]byte{
			"plain": []byte(text), "marked": []byte("\ufeff" + text), "marked twice": []byte("\ufeff\ufeff" + text),
			"UTF-16LE": inUTF16(text, binary.LittleEndian), "UTF-16BE": inUTF16(text, binary.BigEndian),
		} {
			if got, err := Decode(data); err != nil || string(got) != text {
				t.Errorf("%s: %q, %v; want %q", how, got, err, text)
			}
		}
	})
}

func TestRefused(t *testing.T) {
	for name, test := range map[string]struct {
		data []byte
		want error
	}{
		"UTF-32LE":             {[]byte("\xff\xfe\x00\x00a\x00\x00\x00"), errUTF32},
		"UTF-32BE":             {[]byte("\x00\x00\xfe\xff\x00\x00\x00a"), errUTF32},
		"UTF-16 without mark":  {inUTF16("tiers:", binary.LittleEndian)[2:], errUnmarked},
		"the other byte order": {inUTF16("tiers:", binary.BigEndian)[2:], errUnmarked},
		"UTF-32LE, no mark":    {[]byte("a\x00\x00\x00"), errUTF32},
		"UTF-32BE, no mark":    {[]byte("\x00\x00\x00a"), errUTF32},
		"no mark, not ASCII":   {inUTF16("€ 5", binary.LittleEndian)[2:], errUnmarked},
		"half a unit":          {append(inUTF16("tiers:", binary.LittleEndian), 'x'), errCut},
		"half a pair":          {append(inUTF16("tiers:", binary.LittleEndian), 0x00, 0xd8), errCut},
	} {
		if got, err := Decode(test.data); err != test.want || got != nil {
			t.Errorf("%s: %q, %v; want %v", name, got, err, test.want)
		}
		if _, err := NewReader(bytes.NewReader(test.data)); test.want != errCut && err != test.want {
			t.Errorf("%s, as a stream: %v; want %v", name, err, test.want)
		}
	}
}

func TestOtherBytesStay(t *testing.T) {
	for _, data := range []string{"", "a", "\xe4 in Latin-1", "\xff", "\x00\x00\x00\x00a truncated log"} {
		if got, err := Decode([]byte(data)); err != nil || string(got) != data {
			t.Errorf("%q: %q, %v", data, got, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, data := range []string{"tiers:", "\ufefftiers:", "\xff\xfet\x00", "\xfe\xff\x00t", "\xff\xfe\x00\xd8", "\x00a"} {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode(data)
		if err == nil && !utf8.Valid(text) && !bytes.HasSuffix(data, text) {
			t.Errorf("%q became %q", data, text)
		}
	})
}

func TestInvalidUTF8(t *testing.T) {
	for text, want := range map[string][2]int{"": {}, "ä\n𝄞": {}, "\xe4": {1, 1}, "äb\xe4": {1, 3}, "a\r\nb\n\xff": {3, 1}, "\ufffd": {}} {
		if line, column := InvalidUTF8([]byte(text)); line != want[0] || column != want[1] {
			t.Errorf("%q: %d:%d, want %v", text, line, column, want)
		}
	}
}
