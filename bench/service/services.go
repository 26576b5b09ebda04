package main

import (
	"context"
	"time"
)

// A limiter is what the sides of a comparison differ in.
type limiter string

const (
	noLimiter      limiter = "No limiter"
	ringlimit      limiter = "ringlimit"
	ringlimitAsync limiter = "ringlimit, `async`"
	redisReplica   limiter = "Redis with a replica"
	redisWait      limiter = "Redis with `WAIT 1`"
)

func (l limiter) isRinglimit() bool { return l == ringlimit || l == ringlimitAsync }

func (l limiter) isRedis() bool { return l == redisReplica || l == redisWait }

// A language has one implementation of the service.
type language struct {
	build    func(workspace, context.Context) error
	start    func(*side, context.Context) error // starts the replicas, and any ringlimit nodes
	limiters []limiter
	callers  int // the most requests in flight
	warmUp   int // the number of requests before the first turn
	rounds   int // the default number of turns of each side
}

func golang() language {
	return language{
		build:    workspace.buildGo,
		start:    (*side).startGo,
		limiters: []limiter{noLimiter, ringlimit, ringlimitAsync, redisReplica, redisWait},
		callers:  64,
		warmUp:   1000,
		rounds:   6,
	}
}

func nodeJS() language {
	return language{
		build:    workspace.buildNodeJS,
		start:    (*side).startNodeJS,
		limiters: []limiter{noLimiter, ringlimit, ringlimitAsync, redisReplica},
		callers:  64,
		warmUp:   24_000, // V8 optimizes only code that has run often
		rounds:   60,     // V8's background threads make single rounds differ widely
	}
}

func python() language {
	return language{
		build:    workspace.buildPython,
		start:    (*side).startPython,
		limiters: []limiter{noLimiter, ringlimit, ringlimitAsync, redisReplica},
		callers:  12, // one for each of gunicorn's threads
		warmUp:   1000,
		rounds:   6,
	}
}

// A service is started once for each limiter, and then gets the traffic of all its rows.
type service struct {
	language
	title    string
	replicas int
	rest     time.Duration // between the start and the warm-up
	rows     []row
}

// A row is one kind of traffic.
type row struct {
	name, title string
	rate        int  // requests per second; 0 means as many as the callers can make
	bursts      bool // each client sends five requests in a row
	flood       bool // one client sends all requests
}

// calmDown is how long new nodes take to drop the replicas that they no longer need.
const calmDown = 15 * time.Second

func services() []service {
	return []service{
		{language: golang(), title: "Go, three replicas", replicas: 3, rows: []row{
			{name: "go", title: "1,000 requests/s", rate: 1000},
			{name: "go-bursts", title: "1,000 requests/s in bursts", rate: 1000, bursts: true},
			{name: "go-saturated", title: "saturated"},
			{name: "go-flood", title: "a flood from one denied client", flood: true},
		}},
		{language: golang(), title: "Go, ten replicas", replicas: 10, rest: calmDown, rows: []row{
			{name: "go-ten", title: "20 requests/s each", rate: 200},
		}},
		{language: nodeJS(), title: "Node.js", replicas: 3, rows: []row{
			{name: "node", title: "300 requests/s", rate: 300},
			{name: "node-bursts", title: "300 requests/s in bursts", rate: 300, bursts: true},
			{name: "node-saturated", title: "saturated"},
			{name: "node-flood", title: "a flood from one denied client", flood: true},
		}},
		{language: python(), title: "Python", replicas: 3, rows: []row{
			{name: "python", title: "100 requests/s", rate: 100},
			{name: "python-bursts", title: "100 requests/s in bursts", rate: 100, bursts: true},
			{name: "python-saturated", title: "saturated"},
		}},
	}
}

func rowNames() (names []string) {
	for _, svc := range services() {
		for _, r := range svc.rows {
			names = append(names, r.name)
		}
	}
	return append(names, idleRow)
}
