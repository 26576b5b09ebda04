package engine

import (
	"cmp"
	"context"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Check charges all limits that apply to req, or none if one of them refuses or req.Peek is set.
func (e *Engine) Check(ctx context.Context, req limit.Request) (v limit.Verdict, err error) {
	err = e.CheckWith(ctx, e.rules(), &req, &v)
	return v, err
}

// CheckWith is like Check, but uses the given rules, and copies neither the request nor the verdict.
// Every API that checks a request comes through here, or has made sure that the result would be the same.
func (e *Engine) CheckWith(ctx context.Context, set *rules.Set, req *limit.Request, v *limit.Verdict) error {
	if req.Holds != nil {
		return e.checkAndHold(ctx, set, req, v)
	}
	s := e.begin(req, modeOf(req))
	err := e.decide(ctx, set, req, s, v)
	e.release(s)
	return err
}

func modeOf(req *limit.Request) algorithm.Mode {
	if req.Peek {
		return algorithm.Peek
	}
	return algorithm.Take
}

// CheckExplained is Check and ExplainJSON by the same rules. A request that cannot be explained is
// not charged.
func (e *Engine) CheckExplained(ctx context.Context, req limit.Request) (v limit.Verdict, explanation []byte, err error) {
	set := e.rules()
	explanation, err = e.explain(set, &req)
	if err != nil {
		return v, nil, err
	}
	err = e.CheckWith(ctx, set, &req, &v)
	return v, explanation, err
}

// ExplainJSON lists the rules that could apply to req, and says for each whether it does, or why not.
func (e *Engine) ExplainJSON(req limit.Request) ([]byte, error) {
	return e.explain(e.rules(), &req)
}

func (e *Engine) explain(set *rules.Set, req *limit.Request) ([]byte, error) {
	keytext.FitRequest(req)
	if err := requests.ValidateQuery(req); err != nil {
		return nil, err
	}
	explained := *req
	if req.Limit != nil {
		explained.Limit = new(*req.Limit)
		requests.FitLimit(explained.Limit)
	}
	return e.cfg.Explain(set, &explained, e.now())
}

// Inspect is a peek that metrics do not count. It also returns the name of the counter whose limit
// binds, or nil if there is no such counter. Unlike a check, it accepts a client's hashed name as the key, and
// an account without a key.
func (e *Engine) Inspect(ctx context.Context, req limit.Request) (v limit.Verdict, binding counter.Name, err error) {
	keytext.FitRequest(&req)
	if err := cmp.Or(e.failed(), requests.ValidateQuery(&req)); err != nil {
		return v, nil, err
	}
	s := e.begin(&req, algorithm.Peek)
	defer e.release(s)
	set := e.rules()
	if err := set.Match(&req, &s.matches); err != nil {
		return v, nil, err
	}
	readableKey := req.Key
	if !counter.HasSpellings(req.Key) { // a hidden name is in the counters' names already
		readableKey = ""
	}
	s.matches.Spell(readableKey, counter.Hidden)
	if e.askLists(set, &req, &s.terms, &s.matches, &s.verdict[0]) {
		return s.verdict[0], nil, nil
	}
	if err := e.ask(ctx, s); err != nil {
		return v, nil, err
	}
	for _, w := range s.matches.Winners {
		if w.Rule == algorithm.RuleOf(s.verdict[0].Rule) && w.Missing == "" && !w.Former {
			binding = append(binding[:0], w.Counter...)
		}
	}
	return s.verdict[0], binding, nil
}

// EachLimits calls each for every request, in order, with the rules that apply to the request, the most
// specific first. An invalid request has no rules. The slice is valid only during the call.
func (e *Engine) EachLimits(reqs []limit.Request, each func(limits []*algorithm.Rule)) {
	s := e.scratch.Get().(*scratch)
	defer e.release(s)
	set := e.rules()
	reqs = withFittingKeys(reqs)
	var limits []*algorithm.Rule
	for i := range reqs {
		limits = limits[:0]
		if e.match(set, &reqs[i], &s.matches) == nil {
			for k := range s.matches.Winners {
				limits = append(limits, s.matches.Winners[k].Rule)
			}
		}
		each(limits)
	}
}
