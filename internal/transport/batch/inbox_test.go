package batch

import (
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func rung(b *Inbox) bool {
	select {
	case <-b.Rung():
		return true
	default:
		return false
	}
}

// deliver reports whether an answer wakes the caller.
func deliver(b *Inbox, a Answer) bool {
	b.Put(0, &a)
	b.Ring()
	return rung(b)
}

func allowed() Answer { return Answer{Verdict: limit.Verdict{Allowed: true}} }

func atSeven() int64 { return 7 }

func TestGatheredAnswersWakeOnce(t *testing.T) {
	b := NewInbox()
	b.Gather(3, atSeven)
	for i, want := range []bool{false, false, true} {
		if got := deliver(b, allowed()); got != want {
			t.Errorf("answer %d wakes the caller: %t", i, got)
		}
	}
	if got := b.Take(nil); len(got) != 3 || got[0].At != 7 || got[1].At != 7 || got[2].At != 0 {
		t.Errorf("%+v", got)
	}
}

func TestWhatEndsGathering(t *testing.T) {
	for name, wakes := range map[string]func(*Inbox) bool{
		"a denial": func(b *Inbox) bool {
			b.Gather(3, atSeven)
			return deliver(b, Answer{})
		},
		"an error": func(b *Inbox) bool {
			b.Gather(3, atSeven)
			return deliver(b, Answer{Verdict: allowed().Verdict, Err: errLost})
		},
		"Take": func(b *Inbox) bool {
			b.Gather(3, atSeven)
			b.Take(nil)
			return deliver(b, allowed())
		},
		"an answer whose Ring is still to come": func(b *Inbox) bool {
			b.Put(0, new(allowed()))
			b.Gather(1, atSeven)
			b.Ring()
			return rung(b)
		},
		"a reminder": func(b *Inbox) bool {
			b.Gather(3, atSeven)
			s := slot{inbox: b, remindAt: 5}
			s.remindIfDue(5)
			return rung(b)
		},
	} {
		if !wakes(NewInbox()) {
			t.Errorf("%s: the caller sleeps on", name)
		}
	}
}
