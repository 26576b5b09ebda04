package wire

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func TestErrorsOfRequestsNameTheField(t *testing.T) {
	settle := func(s string) error { _, _, err := ReadSettle(s); return err }
	renew := func(s string) error { _, _, err := ReadRenew(s); return err }
	reserve := func(s string) error { _, err := ReadReserve(s, new(Check)); return err }
	reset := func(s string) error { _, err := ReadReset(s); return err }
	acquire := func(s string) error { _, _, err := ReadAcquire(s); return err }
	pause := func(s string) error { _, _, err := ReadPause(s); return err }
	for _, test := range []struct {
		read           func(string) error
		message        string
		field, problem string
	}{
		{settle, string(AppendSettle(nil, "\xff", 1)), "hold", "UTF-8"},
		{settle, string(AppendSettle(nil, "id", -1)), "cost", "is -1"},
		{settle, "\x0a\x05id", "request", "not a protobuf message"},
		{renew, strings.Repeat("\x0a\x00", MaxRenewed+1), "holds", "more than"},
		{renew, "\x0a\x01a\x12\x01\x08", "ttl", "not a protobuf message"},
		{reserve, "\x6a\x01\x08", "ttl", "not a protobuf message"},
		{reserve, "\x6a\x00", "ttl", "is 0s"},
		{reset, string(AppendResetDescriptors(nil, "\xff", []string{"a"})), "domain", "UTF-8"},
		{reset, string(AppendResetDescriptors(nil, "shop", []string{"a", "\xff", "b"})), "descriptors", "UTF-8"},
		{acquire, string(AppendAcquire(nil, &Acquire{Session: "\xff"})), "session", "UTF-8"},
		{acquire, "\x32\x01\x08", "max_wait", "not a protobuf message"},
		{acquire, strings.Repeat("\x0a\x00", limit.MaxLimits+1), "checks", "more than"},
		{pause, "\x12\x01\x08", "duration", "not a protobuf message"},
	} {
		err := test.read(test.message)
		input, ok := errors.AsType[*limit.InputError](err)
		if !ok || input.Field != test.field || !strings.Contains(input.Problem, test.problem) {
			t.Errorf("%.40q: %v; want %s and %q", test.message, err, test.field, test.problem)
		}
	}
}
