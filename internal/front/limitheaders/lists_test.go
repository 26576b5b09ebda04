package limitheaders

import "testing"

func TestJoinLists(t *testing.T) {
	for _, test := range []struct {
		outer, inner    string
		innerIsStricter bool
		want            string
	}{
		{`"a";q=1`, `"b";q=2, "c";q=3`, false, `"a";q=1, "b";q=2, "c";q=3`},
		{``, `"b";q=2`, false, `"b";q=2`},
		{`"a";q=1`, ``, true, `"a";q=1`},
		{`"a";q=5, "b";q=6`, `"c";q=3, "A";q=1`, true, `"A";q=1, "b";q=6, "c";q=3`},
		{`"a";q=1, "b";q=6`, `"c";q=3, "a";q=5`, false, `"a";q=1, "b";q=6, "c";q=3`},
		{`"b";q=2`, `"a";q=1, "b";q=2`, true, `"a";q=1, "b";q=2`},
		{`"a\", \"b";q=1`, `"b";q=2, "a\", \"b";q=3`, false, `"a\", \"b";q=1, "b";q=2`},
	} {
		got := joinLists(test.outer, test.inner, test.innerIsStricter)
		if got != test.want {
			t.Errorf("%s around %s: got %s, want %s", test.outer, test.inner, got, test.want)
		}
	}
}
