// Package sim is a part of the test harness that runs a cluster in one goroutine and in virtual time: the real core
// of package transfer, the real algorithms and the real ring, over a network and a gossip that a seed makes as bad
// as it likes. One seed is one run, to the last event. What is simulated besides the core is small: how long
// messages take, when deaths are noticed, and how callers look for an owner.
//
//	world    virtual time and the events in it
//	network  messages, and what becomes of them
//	node     one process: a core, its counters, its clock
//	gossip   what memberlist would show to each node, and when it notices a death
//	summary  cached results that keep the gossip of a large cluster cheap
//	caller   checks, and how they find an owner
//	gateway  the real fallback.Decider, which answers a check when no owner does
//	late     what a gateway learns of a check after its deadline
//	fault    what is done to the cluster
//	disk     what processes leave behind
//	blackout the end of all of them, or of all that have some counters, and what it may cost
//	refund   refunds, resets and blocks, and whether they last
//	oracle   what must be true of the verdicts and of the holders
//
// With Config.Requests the real hold.Registry and hold.Requesters run, too:
//
//	request    what holds part of a counter while it runs: its ask and its settle
//	holder     a process's reports and repeats, and mistakes to plant in them
//	holdfault  crashes and cuts that are made for holds
//	holding    what must be true of holds
//
// With Config.Waiters the real waiters.Attempt runs on top of them:
//
//	waiter   clients that wait for groups of limits, and what must be true of them
//	desk     how a process answers their requests
//	wakeup   how owners wake those requests, and mistakes to plant in claims
//
// With Config.Metered the real reports.Queue runs as well:
//
//	reporter   how a process reports what on_failure has allowed
//	usage      what must be true of the counters afterwards
//	exact      the same without exceptions, after delays that cause no takeover
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package sim
