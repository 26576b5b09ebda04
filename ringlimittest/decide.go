package ringlimittest

import (
	"slices"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// question is a request, and what is to be done with it.
type question struct {
	limit.Request
	mode    limit.Mode
	skip    func(rules.Winner) bool // the limits that are not asked; nil: none
	reserve bool
	hold    *hold.Hold // what a reservation has got
}

// decide asks the limits of a request.
func (l *Limiter) decide(q *question) (limit.Verdict, error) {
	var m rules.Matches
	if err := q.Validate(); err != nil {
		return limit.Verdict{}, err
	}
	if err := l.set.Match(&q.Request, &m); err != nil {
		return limit.Verdict{}, err
	}
	if q.skip != nil {
		m.Winners = slices.DeleteFunc(m.Winners, q.skip)
	}
	refused := slices.ContainsFunc(m.Winners, func(w rules.Winner) bool { return w.Missing != "" && !w.Rule.Shadow })
	if refused || q.Peek && q.mode == limit.Take {
		q.mode = limit.Peek
	}
	limits, err := l.ask(q, m.Winners)
	switch {
	case err != nil:
		return limit.Verdict{}, err
	case len(limits) == 0:
		return limit.Verdict{Allowed: true}, nil
	case len(limits) == 1 && !limits[0].Rule.Shadow:
		return limits[0], nil
	}
	return limit.Combine(limits), nil
}

// ask returns the verdict of each limit. They are charged or held all or none.
func (l *Limiter) ask(q *question, winners []rules.Winner) ([]limit.Verdict, error) {
	var calls []owner.Call
	for _, w := range winners {
		if w.Missing == "" {
			calls = append(calls, owner.Call{ID: idOf(w.Counter), Charge: q.charge(w), Joined: q.mode == limit.Take && len(calls) > 0, Shadow: w.Rule.Shadow})
		}
	}
	held, err := l.holds.Begin(calls)
	if err != nil {
		return nil, err
	}
	verdicts, err := l.decideCalls(calls)
	if held != nil && l.holds.Conclude(held, calls, verdicts) {
		q.hold = held
	}
	if err != nil {
		return nil, err
	}
	limits := make([]limit.Verdict, len(winners))
	for i, w := range winners {
		if w.Missing != "" {
			limits[i] = limit.Verdict{Rule: w.Rule, Reason: limit.MissingDimension, Limit: w.Rule.Capacity()}
		} else {
			limits[i], verdicts = verdicts[0], verdicts[1:]
		}
	}
	return limits, nil
}

func idOf(counter []byte) owner.ID { return owner.Seed(0).ID(counter) }

// charge returns what the question asks of one limit.
func (q *question) charge(w rules.Winner) limit.Charge {
	c := limit.Charge{Counter: w.Counter, Rule: w.Rule, Cost: w.Rule.CostOf(q.Units()), Mode: q.mode}
	if q.reserve {
		if c.Hold.Kind, c.Cost = w.Rule.Reservation(&q.Request); q.mode == limit.Peek {
			c.Cost, c.Hold = c.Least(), limit.HoldRef{}
		}
	}
	return c
}

func (l *Limiter) decideCalls(calls []owner.Call) ([]limit.Verdict, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failure != nil {
		return nil, l.failure
	}
	results, verdicts := make([]owner.Result, len(calls)), make([]limit.Verdict, len(calls))
	l.table.DecideFrame(l.now.UnixNano(), calls, results)
	for i := range results {
		if err := results[i].Err; err != nil {
			return nil, err
		}
		verdicts[i] = results[i].Verdict
		verdicts[i].Rule, verdicts[i].Source = calls[i].Rule, limit.SourceOwner
	}
	return verdicts, nil
}
