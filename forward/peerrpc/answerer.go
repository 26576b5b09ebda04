package peerrpc

import (
	"cmp"
	"runtime"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// answerer answers the calls of one stream.
type answerer struct {
	frameDecider
	in, reply peerpb.Frame // kept from frame to frame

	// receiveTransfer takes the content of a transfer frame.
	receiveTransfer func(message []byte) error

	sending sync.Mutex // held to send on frames
	frames  frames

	poster    dataconn.Poster // for the same messages as frames; nil if gRPC carries them
	lateFrame peerpb.Frame    // postLate's buffers
	lateBytes []byte
}

// newAnswerer is called before the caller can send anything.
func newAnswerer(cfg *ServerConfig) *answerer {
	return &answerer{frameDecider: newFrameDecider(cfg, newLateAnswers())}
}

// run answers until the stream ends. The answers that are late then are given up: a caller
// that ends a stream in order waits for nothing any more.
func (a *answerer) run() error {
	if a.poster != nil {
		a.late.post = a.postLate
	}
	var late sync.WaitGroup
	late.Go(a.sendLate)
	defer late.Wait()
	defer a.late.end()
	return a.frames.receive(&a.in, func() error {
		if a.in.Id == transferID {
			return a.receiveTransfer(a.in.Records)
		}
		err := a.answer()
		if a.groups > 1 {
			runtime.Gosched() // to the callers that were woken, as conn.serve does
		}
		return err
	})
}

// answer replies to the frame that came.
func (a *answerer) answer() (err error) {
	defer func() { clear(a.calls) }() // they alias the frame
	late := 0
	a.reply.Id, a.reply.Epoch = a.in.Id, a.cfg.Decider.Epoch()
	if a.reply.Records, late, err = a.decide(&a.in, a.reply.Records[:0]); err != nil {
		return err
	}
	if !a.delayReply(late) {
		err = a.send(&a.reply)
	}
	if err == nil {
		a.late.owe(late)
	}
	return err
}

// delayReply keeps the reply to a lone request that has to wait for one late answer anyway. The two then share
// a write, and the caller's node wakes up once. At most one reply is delayed, so the caller can always
// send another frame, whose reply takes the delayed reply along.
func (a *answerer) delayReply(late int) bool {
	if a.poster == nil || late != 1 || a.groups != 1 {
		return false
	}
	for i := range a.calls {
		if !canDelay(&a.calls[i], &a.results[i]) {
			return false
		}
	}
	a.sending.Lock()
	defer a.sending.Unlock()
	a.frames.out = appendFrame(a.frames.out[:0], &a.reply)
	return a.poster.Delay(a.frames.out)
}

// canDelay reports whether a result may wait for the late answer of its group.
//
// A call that is counted is sure to get its late answer, but perhaps after the deadline. A verdict may share that risk only if
// on_failure would come to the same result. With on_failure: local, the caller's look fetches the verdict in time,
// unless the caller's own copy denies first. That can happen only if the counter is nearly used up.
func canDelay(c *owner.Call, r *owner.Result) bool {
	if r.Err != nil {
		return r.Taken
	}
	slack := algorithm.Slack(c.Rule.Spec)
	hasCopies := slack >= 0
	hasRoom := r.Verdict.Remaining > max(c.Cost, slack)
	return r.Taken && c.Kind() == owner.KindCheck && !c.FailsClosed && hasCopies && hasRoom
}

// postLate sends a late answer without waking sendLate, and reports whether it could. It is called under
// the lock of a.late, and possibly under the Decider's locks.
func (a *answerer) postLate(answer *lateResult) bool {
	if !a.poster.Ready() {
		return false
	}
	a.lateFrame.Id = lateID
	a.lateFrame.Records = appendLateAnswer(a.lateFrame.Records[:0], answer)
	a.lateBytes = appendFrame(a.lateBytes[:0], &a.lateFrame)
	a.poster.Post(a.lateBytes)
	return true
}

func (a *answerer) send(f *peerpb.Frame) error {
	a.sending.Lock()
	defer a.sending.Unlock()
	return a.frames.send(f)
}

// sendLate sends late answers and wake-ups as they come, until the stream ends.
func (a *answerer) sendLate() {
	var ready []lateResult
	frame := peerpb.Frame{Id: lateID}
	for range a.late.wake {
		if len(ready) > 1 {
			runtime.Gosched() // more of them come meanwhile
		}
		ready = a.late.take(ready[:0])
		for rest := ready; len(rest) > 0; {
			frame.Records, rest = appendLateAnswers(frame.Records[:0], rest)
			if a.send(&frame) != nil {
				return // the reader of the stream learns why
			}
		}
		woken := a.late.takeWoken()
		if len(woken) > 0 && a.sendWakeUps(woken) != nil {
			return
		}
		if clear(ready); cap(ready) > maxRecords { // many, once, are not to stay
			ready = nil
		}
	}
}

// goaway asks the caller to send no more. When it has its answers it ends the stream.
func (a *answerer) goaway() { _ = a.send(&peerpb.Frame{Id: goawayID}) } // fails only with the stream

// frameDecider decides the frames of one stream, one at a time. Its slices are kept from
// frame to frame.
type frameDecider struct {
	cfg      *ServerConfig
	opened   uint64 // the epoch when the stream began
	late     *lateAnswers
	receipts *receiptLog
	calls    []owner.Call // what the Decider is asked
	results  []owner.Result
	errs     []error                              // one a record: why it is not among calls; nil: it is the next of them
	groups   int                                  // how many of the records are not joined with the one before
	brought  map[algorithm.RuleID]*algorithm.Rule // those that came with the stream
}

// newFrameDecider is called before the caller can send anything on the stream.
func newFrameDecider(cfg *ServerConfig, late *lateAnswers) frameDecider {
	return frameDecider{cfg: cfg, opened: cfg.Decider.Epoch(), late: late, receipts: new(receiptLog)}
}

// maxBrought is how many rules a stream remembers, so that it need not parse them again. The table never learns a
// rule that is only used for peeks, or that denies everything.
const maxBrought = 1024

// maxTimeout bounds how long a peer may have an answer put off, whatever it says.
const maxTimeout = time.Minute

// decide decides a frame of calls and appends the answers, of which so many are late. It
// finds all that is wrong with the frame before any of it is counted.
func (d *frameDecider) decide(frame *peerpb.Frame, answers []byte) (_ []byte, late int, err error) {
	if err := d.read(frame); err != nil {
		return nil, 0, err
	}
	if err := d.ask(frame); err != nil {
		for i := range d.errs {
			d.errs[i] = cmp.Or(d.errs[i], err)
		}
	}
	answers, late = d.write(answers)
	return answers, late, nil
}

func (d *frameDecider) read(frame *peerpb.Frame) error {
	d.calls, d.errs, d.groups = d.calls[:0], d.errs[:0], 0
	records := frame.Records
	if frame.Id == goawayID || frame.Id == lateID || frame.Id == wakeID || len(records) == 0 || len(records) > maxFrame {
		return errBadFrame
	}
	var firstErr, firstCall int // of the group that is being read
	for len(records) > 0 {
		var r record
		var claim *owner.Claim
		var err error
		if records[0] == claimPrefix {
			claim, records, err = cutClaim(records, d.late)
			if err != nil {
				return err
			}
		}
		if records, err = cutRecord(records, &r); err != nil {
			return err
		}
		if len(d.errs) == maxRecords || r.joined && len(d.errs) == 0 {
			return errBadFrame
		}
		if !r.joined {
			d.groups++
			firstErr, firstCall = len(d.errs), len(d.calls)
		}
		d.errs = append(d.errs, d.add(&r, claim))
		if r.joined {
			d.join(firstErr, firstCall)
		}
	}
	return nil
}

// join sees to it that the Decider is asked for all of a group or for none of it. That this
// node lacks one of its rules is said of all.
func (d *frameDecider) join(firstErr, firstCall int) {
	errs := d.errs[firstErr:]
	err := cmp.Or(errs[len(errs)-2], errs[len(errs)-1])
	if err == nil && len(errs) <= limit.MaxLimits && fits(d.calls[firstCall:]) {
		return
	}
	for i := range errs {
		errs[i] = cmp.Or(err, forward.ErrRejected)
	}
	d.calls = d.calls[:firstCall]
}

// fits says whether the last call may be of the group. All have to be Takes, and
// those of one counter of one rule: by which of two would it be kept?
func fits(group []owner.Call) bool {
	last := &group[len(group)-1]
	for i := range group {
		if c := &group[i]; c.Mode != algorithm.Take || c.ID == last.ID && c.Rule.ID() != last.Rule.ID() {
			return false
		}
	}
	return true
}

// add makes a call of a record, or says why not.
func (d *frameDecider) add(r *record, claim *owner.Claim) error {
	if !r.valid() {
		return forward.ErrRejected
	}
	rule, err := d.rule(r)
	if err != nil {
		return err
	}
	id := d.cfg.Seed.ID(r.name)
	d.calls = append(d.calls, owner.Call{}) // in place: a literal would be made elsewhere and copied
	c := &d.calls[len(d.calls)-1]
	c.ID, c.Partition, c.Joined, c.Shadow = id, d.cfg.Partition(id.Hi), r.joined, r.shadow
	c.Counter, c.Rule, c.Cost, c.Mode = r.name, rule, r.cost, r.mode
	c.Hold, c.Window, c.Async = r.hold, r.window, r.async
	c.Claim = claim
	r.unpackDetail(c)
	return nil
}

// rule finds the record's rule. One that came along is good for this stream; the table
// learns it with the first counter that is made under it. So a rule is not learned for a
// counter that another node holds, nor from a bad frame.
func (d *frameDecider) rule(r *record) (*algorithm.Rule, error) {
	if rule := d.cfg.Decider.Rule(r.rule); rule != nil {
		return rule, nil
	}
	if r.body == nil {
		return nil, forward.ErrUnknownRule
	}
	if rule := d.brought[r.rule]; rule != nil {
		return rule, nil
	}
	rule, err := algorithm.ParseRule(r.body)
	if err != nil || rule.ID() != r.rule { // another name for it would count it twice
		return nil, forward.ErrRejected
	}
	if d.brought == nil || len(d.brought) == maxBrought {
		d.brought = map[algorithm.RuleID]*algorithm.Rule{}
	}
	d.brought[r.rule] = rule
	return rule, nil
}

// ask has the Decider decide, unless the caller had not heard of this node's epoch: then it
// may have asked while this node stood still, and have given up. Nor is it asked when the
// stream is owed too many late answers, or when the caller has fetched its receipts.
//
// The clock is read before the epoch. The other way round, a process that stands still in
// between would decide by a time of the next epoch what was asked in this one.
func (d *frameDecider) ask(frame *peerpb.Frame) error {
	now := d.cfg.Now()
	if max(frame.Epoch, d.opened) < d.cfg.Decider.Epoch() {
		return d.cfg.Decider.NotMine()
	}
	deadline := now + int64(min(frame.TimeoutUs, uint64(maxTimeout/time.Microsecond)))*1000
	if !d.late.begin(frame.Id, now, deadline, len(d.calls)) {
		return forward.ErrOverloaded
	}
	if !d.receipts.beginFrame() {
		return d.cfg.Decider.NotMine()
	}
	var late owner.Late = listener{d}
	if len(d.calls) < len(d.errs) {
		late = d.renumbered()
	}
	if n := len(d.calls); cap(d.results) < n {
		d.results = make([]owner.Result, n)
	}
	d.results = d.results[:len(d.calls)]
	d.cfg.Decider.DecideFrame(now, deadline, d.calls, d.results, late, frame.Id)
	d.receipts.endFrame(frame.Id, deadline, d.errs, d.results)
	return nil
}

func (d *frameDecider) write(answers []byte) (_ []byte, late int) {
	results := d.results
	for _, err := range d.errs {
		if err != nil {
			answers = appendResult(answers, &owner.Result{Err: err})
			continue
		}
		if results[0].Err == owner.ErrLater {
			late++
			if !results[0].Taken {
				results[0].Err = errParked
			}
		}
		answers = appendResult(answers, &results[0])
		results = results[1:]
	}
	return answers, late
}
