package transfer

import "testing"

// Some times only make sense beside others. That gossip declares no death before the fence
// has closed is tested where gossip is: TestDetection.
func TestTimesFitTogether(t *testing.T) {
	for _, c := range []struct {
		short, long int64
		why         string
	}{
		{5 * heartbeatEvery, FenceAfter, "some lost heartbeats close no fence"},
		{restingEvery + 4*heartbeatEvery, FenceAfter, "nor do they at a node that was resting"},
		{restingEvery, searchAfter, "a node that rests does not search"},
		{restingEvery, earlyFlushEvery, "a node that rests flushes in time"},
		{earlyFlushEvery, flushEvery, "an early flush is not later than the usual one"},
		{searchAfter + (searchBeats+1)*heartbeatEvery, FenceAfter, "a node has asked every peer before its fence closes"},
		{longestTrip, FenceAfter, "nor does a distant node"},
		{silentAfter, slowAfter, "a standby that talks is given more time than one that says nothing"},
		{slowAfter, FenceAfter, "a standby is bypassed before the node stops for lack of others"},
		{silentTicks * batchAgain, silentAfter, "there are enough ticks to notice that it was this node that stood still"},
		{FenceAfter, (replaceBeats - 1) * heartbeatEvery, "a pause that closes no fence moves no replica"},
		{replaceBeats * heartbeatEvery, relapseBeats * heartbeatEvery, "a standby that answers only probes is replaced"},
		{congestedReplaceBeats * heartbeatEvery, abandonBeats * heartbeatEvery, "a standby is replaced before it is abandoned"},
		{deadGrace, askAgain * 5, "the dead are asked some times before they are given up"},
		{FenceAfter + refusedFor, unseenFor, "a member that only others speak of is one that gossip would have shown, or dropped, by now"},
		{oneDeath, FenceAfter + 500*ms, "a death that gossip declares later than that, which is the soonest, is another one"},
		{2 * FenceAfter, joinerGrace, "a member that nobody reaches has stopped deciding when others go on without it"},
		{AskDeadFor, acceptDeadFor, "a member is not asked for counters when others would not even record it"},
		{2 * acceptDeadFor, forgetAfter, "nodes that have forgotten a death do not learn of it again from those that have not"},
	} {
		if c.short > c.long {
			t.Errorf("%d ms is more than %d: %s", c.short/ms, c.long/ms, c.why)
		}
	}
}
