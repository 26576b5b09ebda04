package listtable

import (
	"slices"
	"testing"
	"time"
)

const stored = "client=a b\nip=192.0.2.1\t2030-01-01T01:00:00Z\nip=192.0.2.10"

func TestStoredForm(t *testing.T) {
	end := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	table := New([]Row{
		{Name: "ip=192.0.2.10"}, {Name: "ip=192.0.2.1", Until: end.Add(time.Hour)}, {Name: "client=a b"},
		{Name: "ip=192.0.2.1", Until: end}, {Name: "ip=192.0.2.10", Until: end},
	})
	if table.Text() != stored {
		t.Errorf("the text is %q", table.Text())
	}
	other := New([]Row{{Name: "client=z"}, {Name: "ip=192.0.2.1"}, {Name: "ip=192.0.2.10"}})
	if got := slices.Collect(Changed(table, other)); !slices.Equal(got, []string{"client=a b", "client=z", "ip=192.0.2.1"}) {
		t.Errorf("the changes are %q", got)
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{stored, "", "ip=b\nip=a", "ip=a\tsoon", "ip=a\n", "client=a\tsecret"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		table, _ := Parse(text)
		for row := range table.All() {
			if found, ok := table.Find(row.Name); !ok || !found.Until.Equal(row.Until) {
				t.Errorf("%+v is found as %+v", row, found)
			}
		}
	})
}
