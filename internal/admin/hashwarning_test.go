package admin

import (
	"testing"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/level"
	"github.com/ringlimit/ringlimit/membership"
)

func TestWarningAboutAHashThatOlderMembersMayIgnore(t *testing.T) {
	for _, test := range []struct {
		oldest              uint8
		asked, body, stored string
		want                int
	}{
		{level.ResetMarks, "client=alice", `{}`, "client=~hash", 1},
		{level.Current, "client=alice", `{}`, "client=~hash", 0},
		{level.ResetMarks, "client=alice", `{"secret":true}`, "client=~hash", 0},
		{level.ResetMarks, "client=alice", `{"secret":false}`, "client=alice", 0},
		{level.ResetMarks, "client=~hash", `{}`, "client=~hash", 0},
	} {
		members := make([]membership.Member, 2)
		members[0].Level, members[1].Level = level.Current, test.oldest
		change := adminfront.Change{Body: []byte(test.body)}
		change.Entity = adminfront.Entity{Kind: adminfront.Blocked, Name: test.asked}
		if got := warningsAboutHash(members, change, ringlimit.Written{Name: test.stored, Is: []byte(`{}`)}); len(got) != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}
