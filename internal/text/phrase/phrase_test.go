package phrase

import (
	"strings"
	"testing"
)

func TestClipSplitsNoCharacter(t *testing.T) {
	for maxBytes, want := range []string{"…", "a…", "a…", "aé…", "aéb", "aéb"} {
		if got := Clip("aéb", maxBytes); got != want {
			t.Errorf("%d bytes: got %q, want %q", maxBytes, got, want)
		}
	}
}

func TestListsCountWhatTheyLeaveOut(t *testing.T) {
	for _, tt := range []struct{ items, firstFew, list string }{
		{"", "", ""},
		{"a b", "a|b", "a, b"},
		{"a b c", "a|b|and 1 more", "a, b, c"},
		{"a b c d", "a|b|and 2 more", "a, b and 2 more"},
	} {
		items := strings.Fields(tt.items)
		if got := strings.Join(FirstFew(items, 2), "|"); got != tt.firstFew {
			t.Errorf("FirstFew(%q) = %q, want %q", tt.items, got, tt.firstFew)
		}
		if got := List(items, 2); got != tt.list {
			t.Errorf("List(%q) = %q, want %q", tt.items, got, tt.list)
		}
	}
}
