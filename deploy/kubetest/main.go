// Kubetest plays deployment events in a Kubernetes cluster under traffic, and counts the requests that were allowed
// beyond their limit. The script run starts it inside the cluster's network, in the root of the repository.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

const eventTimeout = 5 * time.Minute

// An event is something that an operator does. It has one row in the table.
type event struct {
	name, description string
	play              func(context.Context, *namespace) error
}

// A story is a series of events in one namespace. Its first event installs ringlimit, so it is played whenever
// another event of the story is.
type story struct {
	namespace string
	volumes   bool // counters are on persistent volumes, so no extra request is acceptable
	service   service
	events    []event
}

type result struct {
	event
	counts
	volumes bool
	took    time.Duration
	err     error
}

// failedTest reports whether the event failed. Without volumes, on_failure may allow a few extra requests, but
// one for every key means that counters were lost. During a rollout some pod can always answer.
func (r result) failedTest() bool {
	mayFail := r.requests
	if strings.HasSuffix(r.name, "rollout") || strings.HasSuffix(r.name, "renewal") || r.name == "upgrade" {
		mayFail = r.requests / 100
	}
	return r.err != nil || r.volumes && r.extra > 0 || r.extra >= keys || r.failed > mayFail
}

func main() {
	list := flag.Bool("list", false, "print the names of the events instead of playing them")
	released := flag.String("released", "", "`directory` with the source of the released version")
	logs := flag.String("logs", os.TempDir(), "`directory` for the logs of all pods")
	parallel := flag.Int("parallel", runtime.NumCPU()/2, "number of installations that run at the same time; each needs two CPUs")
	flag.Parse()
	log.SetFlags(log.Ltime)

	stories, err := choose(slices.Concat(chartStories(*released), envoyStories(newAuthority()), serviceStories()), flag.Args())
	if err != nil {
		log.Print(err)
		os.Exit(2)
	}
	if *list {
		for _, s := range stories {
			for _, e := range s.events {
				fmt.Println(e.name)
			}
		}
		return
	}
	if !inTestCluster() {
		log.Print("kubetest creates and deletes namespaces, so it runs only in its own cluster; start it with deploy/kubetest/run")
		os.Exit(2)
	}
	results := playAll(stories, max(*parallel, 1), *logs)
	printTable(os.Stdout, results)
	if slices.ContainsFunc(results, result.failedTest) {
		os.Exit(1)
	}
}

// inTestCluster reports whether this process runs in the namespaces that up.sh has made.
func inTestCluster() bool {
	_, err := os.Stat("/run/kubetest")
	return err == nil
}

// choose reduces the stories to the named events. No names means all events.
func choose(stories []story, names []string) ([]story, error) {
	if len(names) == 0 {
		return stories, nil
	}
	var chosen []story
	unknown := slices.Clone(names)
	for _, s := range stories {
		var events []event
		for _, e := range s.events {
			if slices.Contains(names, e.name) {
				events = append(events, e)
				unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == e.name })
			}
		}
		if len(events) == 0 {
			continue
		}
		if events[0].name != s.events[0].name {
			events = slices.Insert(events, 0, s.events[0])
		}
		s.events = events
		chosen = append(chosen, s)
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("unknown event %q; -list prints all names", unknown[0])
	}
	return chosen, nil
}

func playAll(stories []story, parallel int, logs string) []result {
	results := make([][]result, len(stories))
	slots := make(chan struct{}, parallel)
	var running sync.WaitGroup
	for i, s := range stories {
		slots <- struct{}{}
		running.Go(func() {
			results[i] = s.play(logs)
			<-slots
		})
	}
	running.Wait()
	return slices.Concat(results...)
}

// play plays the events in order. After an error the state of the namespace is unknown, so the rest are left out.
func (s story) play(logs string) []result {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ns := &namespace{name: s.namespace}
	err := ns.create(ctx, logs)
	load := new(traffic)
	if err == nil {
		defer ns.remove()
		go load.run(ctx, ns, s.service)
	}
	var results []result
	for _, e := range s.events {
		r := result{event: e, volumes: s.volumes, err: err}
		if err == nil {
			began := time.Now()
			r.err = playEvent(ctx, e, ns, load)
			r.counts = load.takeCounts()
			r.took = time.Since(began)
			log.Printf("%s, %.0f s: %v", e.name, r.took.Seconds(), r.counts)
		}
		if r.err != nil && err == nil {
			log.Printf("%s FAILED: %v\n%s", e.name, r.err, ns.describe(ctx))
			err = errors.New("not played")
		}
		results = append(results, r)
	}
	return results
}

func playEvent(ctx context.Context, e event, ns *namespace, load *traffic) error {
	ctx, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	if err := e.play(ctx, ns); err != nil {
		return err
	}
	return load.settle(ctx)
}

func printTable(w io.Writer, results []result) {
	fmt.Fprintln(w, "| Event | What happens | Volumes | Requests | Extra | Failed | Slow | Seconds |")
	fmt.Fprintln(w, "| --- | --- | --- | ---: | ---: | ---: | ---: | ---: |")
	for _, r := range results {
		volumes := "no"
		if r.volumes {
			volumes = "yes"
		}
		description := r.description
		if r.err != nil {
			description += " **(did not complete)**"
		}
		fmt.Fprintf(w, "| `%s` | %s | %s | %d | %d | %d | %d | %.0f |\n", r.name, description, volumes, r.requests, r.extra, r.failed, r.slow, r.took.Seconds())
	}
}
