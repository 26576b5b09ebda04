package main

const (
	perSecond = 100
	largeCost = 60
	slots     = 9
)

// A plan tells a worker what to do. The worker gets it as JSON, in its last argument.
//
// A worker prints "ready", and starts its callers when it gets SIGHUP. It then prints a line for each event, with the
// event's name and the Unix time in milliseconds, until it is killed. If a caller is dropped, the worker exits.
type plan struct {
	Servers string `json:"servers"` // separated by commas
	Name    string `json:"name"`    // of the limit

	// Algorithm is "leaky_bucket", "concurrency", or empty for the default window. With "concurrency", each caller runs one
	// job of a second. Otherwise the limit is per second, and the callers never stop.
	Algorithm string `json:"algorithm"`
	Limit     int64  `json:"limit"`
	Callers   int    `json:"callers"`

	// If LargeCost is not 0, one more caller makes calls of that cost, and sleeps for one to two seconds before each.
	LargeCost int64 `json:"largeCost"`
}

// The events that workers print.
const (
	called      = "called" // a small call is made, or a job starts
	finished    = "finished"
	largeAsked  = "large-asked"
	largeCalled = "large-called"
)

// A row is one workload, with a limit of its own.
type row struct {
	name, title string
	processes   int
	plan        plan // only the first process makes large calls
	figures     []figure
}

// jobs returns the number of jobs after which the row ends, or 0 if its callers never stop.
func (r row) jobs() int {
	if r.plan.Algorithm != "concurrency" {
		return 0
	}
	return r.processes * r.plan.Callers
}

func rows() []row {
	rate := []figure{
		{"calls made, of the limit", (*result).usedShare},
		{"most calls in one second", (*result).busiestSecond},
		{"most calls in 0.9 s", (*result).busiestShortSecond},
		{"checks per call", (*result).checksPerCall},
		{"share of the slowest process", (*result).slowestShare},
	}
	large := []figure{{"longest wait", (*result).longestLargeWait}}
	jobs := []figure{{"time for all", (*result).timeForJobs}, {"most at once", (*result).mostJobsAtOnce}}
	return []row{
		{"window", "Default window", 3, plan{Limit: perSecond, Callers: 1000}, rate},
		{"leaky", "Leaky bucket", 3, plan{Algorithm: "leaky_bucket", Limit: perSecond, Callers: 1000}, rate},
		{"large-alone", "Large call, one process with 20 callers", 1, plan{Limit: perSecond, Callers: 20, LargeCost: largeCost}, large},
		{"large-crowded", "Large call, one process with 1,000 callers", 1, plan{Limit: perSecond, Callers: 1000, LargeCost: largeCost}, large},
		{"large-shared", "Large call, three processes with 20 callers each", 3, plan{Limit: perSecond, Callers: 20, LargeCost: largeCost}, large},
		{"jobs", "90 jobs on 9 slots", 3, plan{Algorithm: "concurrency", Limit: slots, Callers: 30}, jobs},
	}
}
