package judge

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func leaving(remaining uint32, at int64, source history.Source) history.Record {
	r := verdict(0, at, true, source)
	r.Remaining = remaining
	return r
}

func TestForgottenUsage(t *testing.T) {
	for _, tt := range []struct {
		name      string
		next      history.Record // after a check that left 20
		forgotten float64
	}{
		{"the next request", leaving(19, 5*ms, history.Owner), 0},
		{"unanswered requests were counted", leaving(15, 5*ms, history.Owner), 0},
		{"one request is lost", leaving(20, 5*ms, history.Owner), 1},
		{"three requests are lost", leaving(22, 5*ms, history.Owner), 3},
		{"the checks overlap", leaving(21, ms/2, history.Owner), 0},
		{"on_failure decides", leaving(30, 5*ms, history.Fallback), 0},
		{"the window has passed", leaving(99, int64(2*time.Hour), history.Owner), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			hourly := class("sliding_window_log", 100)
			hourly.Window = time.Hour
			c := newCase(hourly)
			c.Bounds = scenario.Bounds{KeepsUsage: true, Slack: 1}
			c.History.Add(tt.next, leaving(20, 0, history.Owner))
			expect(t, find(t, Judge(c), "forgotten"), tt.forgotten, tt.forgotten > 1)
		})
	}
}

func TestTheRefundOfADeniedRequestIsNotForgottenUsage(t *testing.T) {
	for _, tt := range []struct {
		name          string
		deniedAt      int64
		first, second uint32 // what two allowed checks left of 100
		forgotten     float64
	}{
		{"the denied request was counted and refunded", 0, 98, 98, 0},
		{"an allowed request is lost too", 0, 98, 99, 1},
		{"the denied request was never counted", 0, 99, 99, 1},
		{"more comes back than was denied", 0, 90, 92, 2},
		{"the denied request came later", 15 * ms, 98, 98, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			hourly := class("sliding_window_log", 100)
			hourly.Window = time.Hour
			c := newCase(hourly)
			c.Bounds = scenario.Bounds{KeepsUsage: true}
			c.History.Add(verdict(0, tt.deniedAt, false, history.Fallback))
			c.History.Add(leaving(tt.first, 10*ms, history.Owner), leaving(tt.second, 20*ms, history.Owner))
			expect(t, find(t, Judge(c), "forgotten"), tt.forgotten, tt.forgotten > 0)
		})
	}
}

func TestAnswersOutOfOrderExcuseNoForgottenUsage(t *testing.T) {
	slow := leaving(99, 5*ms, history.Owner)
	slow.Return = 15 * ms
	c := caseWithOneDenial()
	c.History.Add(slow, leaving(98, 10*ms, history.Owner), leaving(98, 20*ms, history.Owner))
	expect(t, find(t, Judge(c), "forgotten"), 1, true)
}

func TestASlowAnswerExcusesNoForgottenUsage(t *testing.T) {
	slow := leaving(99, 5*ms, history.Owner)
	slow.Return = 30 * ms
	c := caseWithOneDenial()
	c.History.Add(slow, leaving(98, 10*ms, history.Owner), leaving(98, 20*ms, history.Owner), leaving(97, 40*ms, history.Owner))
	expect(t, find(t, Judge(c), "forgotten"), 1, true)
}

func TestADeniedRequestIsRefundedOnlyOnce(t *testing.T) {
	c := caseWithOneDenial()
	c.History.Add(leaving(97, 10*ms, history.Owner), leaving(97, 20*ms, history.Owner), leaving(97, 30*ms, history.Owner))
	expect(t, find(t, Judge(c), "forgotten"), 1, true)
}

// In each history, on_failure allows 30 requests and then denies 30. The owner allows two later checks.
func TestReportedUsageIsNotTakenForARefund(t *testing.T) {
	for _, tt := range []struct {
		name          string
		denyingNode   uint16
		first, second uint32 // what the two checks left of 100
		forgotten     float64
	}{
		{"the reported requests are lost", 0, 69, 98, 30},
		{"one reported request is lost", 0, 69, 69, 1},
		{"the denied requests were counted and refunded", 0, 39, 68, 0},
		{"a reported request is lost with the refunds", 0, 39, 69, 1},
		{"another node's refunds overtake the reports", 1, 69, 98, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			hourly := class("sliding_window_log", 100)
			hourly.Window = time.Hour
			c := newCase(hourly)
			c.Bounds = scenario.Bounds{KeepsUsage: true}
			for i := range int64(30) {
				denied := verdict(0, (40+i)*ms, false, history.Fallback)
				denied.Node = tt.denyingNode
				c.History.Add(verdict(0, i*ms, true, history.Fallback), denied)
			}
			c.History.Add(leaving(tt.first, 100*ms, history.Owner), leaving(tt.second, 200*ms, history.Owner))
			expect(t, find(t, Judge(c), "forgotten"), tt.forgotten, tt.forgotten > 0)
		})
	}
}

// caseWithOneDenial returns a case with a limit of 100 per hour, whose first request was denied by on_failure.
func caseWithOneDenial() *Case {
	hourly := class("sliding_window_log", 100)
	hourly.Window = time.Hour
	c := newCase(hourly)
	c.Bounds = scenario.Bounds{KeepsUsage: true}
	c.History.Add(verdict(0, 0, false, history.Fallback))
	return c
}
