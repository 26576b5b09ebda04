package limiter_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"
	_ "time/tzdata"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// docs/reference/go.md quotes some of these examples.

func hello(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "hello") }

// statusOf returns the status with which a handler answers a GET request.
func statusOf(handler http.Handler, target string) int {
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequest("GET", target, nil))
	return response.Code
}

// A handler and a direct call share each client's counter.
func ExamplePolicy_Handler() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	mux := http.NewServeMux()
	routes := http.HandlerFunc(hello)

	api := rl.Policy("api", 100, time.Minute, limiter.By(userID))
	mux.Handle("/", api.Handler(routes))
	verdict, err := api.AllowN(ctx, "alice", 99) // the same counter as her HTTP requests
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(verdict.Remaining, "left")
	fmt.Println(statusOf(mux, "/?user=alice"), statusOf(mux, "/?user=alice"))
	// Output:
	// 1 left
	// 200 429
}

func ExamplePolicy_Allow() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	sms := rl.Policy("sms", 2, time.Hour)
	for range 3 {
		verdict, err := sms.Allow(ctx, "alice")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(verdict.Allowed, verdict.Remaining)
	}
	// Output:
	// true 1
	// true 0
	// false 0
}

// A denied request uses none of the quota.
func ExamplePolicy_AllowN() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	tokens := rl.Policy("tokens", 1000, time.Minute)
	for _, cost := range []int64{700, 700, 300} {
		verdict, err := tokens.AllowN(ctx, "alice", cost)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(cost, verdict.Allowed)
	}
	// Output:
	// 700 true
	// 700 false
	// 300 true
}

func ExamplePolicy_Peek() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	sms := rl.Policy("sms", 2, time.Hour)
	if _, err := sms.Allow(ctx, "alice"); err != nil {
		log.Fatal(err)
	}
	for range 2 {
		verdict, err := sms.Peek(ctx, "alice")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(verdict.Remaining, "left")
	}
	// Output:
	// 1 left
	// 1 left
}

func ExamplePolicy_Reset() {
	rl := limiter.New(ringlimittest.New(nil))
	logins := rl.Policy("logins", 1, time.Hour, limiter.By(userID))
	login := logins.Handler(http.HandlerFunc(hello))
	fmt.Println(statusOf(login, "/?user=alice"), statusOf(login, "/?user=alice"))
	if err := logins.Reset(context.Background(), "alice"); err != nil {
		log.Fatal(err)
	}
	fmt.Println(statusOf(login, "/?user=alice"))
	// Output:
	// 200 429
	// 200
}

// The limiter of package ringlimittest advances its clock instead of sleeping.
func ExamplePolicy_Wait() {
	ctx := context.Background()
	clock := ringlimittest.New(nil)
	emails := limiter.New(clock).Policy("emails", 2, time.Minute)
	for range 3 {
		if err := emails.Wait(ctx, "newsletter"); err != nil {
			log.Fatal(err)
		}
		fmt.Println("sent at", clock.Now().Format("15:04"))
	}
	// Output:
	// sent at 00:00
	// sent at 00:00
	// sent at 00:01
}

func ExamplePolicy_WaitN() {
	ctx := context.Background()
	clock := ringlimittest.New(nil)
	rows := limiter.New(clock).Policy("rows", 1000, time.Minute)
	for _, batch := range []int64{600, 400, 500} {
		if err := rows.WaitN(ctx, "import", batch); err != nil {
			log.Fatal(err)
		}
		fmt.Println(batch, "rows at", clock.Now().Format("15:04"))
	}
	// Output:
	// 600 rows at 00:00
	// 400 rows at 00:00
	// 500 rows at 00:01
}

func ExamplePolicy_Acquire() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	exports := rl.Policy("exports", 3, limiter.AtOnce)
	printFreeSlots := func() {
		verdict, err := exports.Peek(ctx, "alice")
		fmt.Println(verdict.Remaining, err)
	}
	export := func(user string) error {
		hold, err := exports.Acquire(ctx, user) // waits for a free slot
		if err != nil {
			return err
		}
		defer hold.Settle(limit.AsHeld)
		printFreeSlots()
		return nil
	}
	if err := export("alice"); err != nil {
		log.Fatal(err)
	}
	printFreeSlots()
	// Output:
	// 2 <nil>
	// 3 <nil>
}

// A job holds its estimate until it knows its real cost.
func ExamplePolicy_Acquire_estimate() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	tokens := rl.Policy("tokens", 50_000, time.Hour, limiter.Estimate(1000))
	hold, err := tokens.Acquire(ctx, "alice")
	if err != nil {
		log.Fatal(err)
	}
	hold.Settle(250)
	verdict, err := tokens.Peek(ctx, "alice")
	fmt.Println(verdict.Remaining, err)
	// Output: 49750 <nil>
}

// A leaky bucket spaces the requests evenly.
func ExamplePolicy_Transport() {
	provider := httptest.NewServer(http.HandlerFunc(hello))
	defer provider.Close()
	clock := ringlimittest.New(nil)
	rl := limiter.New(clock)

	payments := rl.Policy("payments", 50, time.Second, limiter.Algorithm(limit.LeakyBucket))
	client := &http.Client{Transport: payments.Transport(nil)}
	start := clock.Now()
	for range 3 {
		response, err := client.Get(provider.URL)
		if err != nil {
			log.Panic(err)
		}
		response.Body.Close()
		fmt.Println(response.StatusCode, "after", clock.Now().Sub(start))
	}
	// Output:
	// 200 after 0s
	// 200 after 20ms
	// 200 after 40ms
}

// A request holds the estimate of its policy, and then costs what Spent reports.
func ExampleSpent() {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, `{"tokens": 250}`)
	}))
	defer provider.Close()
	rl := limiter.New(ringlimittest.New(nil))
	oneKey := limiter.By(func(*http.Request) string { return "model" })

	tokens := rl.Policy("tokens", 50_000, time.Hour, limiter.Estimate(1000), oneKey)
	client := &http.Client{Transport: tokens.Transport(nil)}
	response, err := client.Get(provider.URL)
	if err != nil {
		log.Panic(err)
	}
	var answer struct{ Tokens int64 }
	if err := json.NewDecoder(response.Body).Decode(&answer); err == nil {
		limiter.Spent(response, answer.Tokens)
	}
	response.Body.Close()

	verdict, err := tokens.Peek(context.Background(), "model")
	fmt.Println(verdict.Remaining, err)
	// Output: 49750 <nil>
}

// A customer who moves to a larger plan keeps her usage.
func ExamplePolicy_WithLimit() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	api := rl.Policy("api", 100, time.Minute)
	for _, plan := range []struct{ Requests int64 }{{10}, {500}} {
		verdict, err := api.WithLimit(plan.Requests).Allow(ctx, "alice")
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(verdict.Remaining, "of", verdict.Limit, "left")
	}
	// Output:
	// 9 of 10 left
	// 498 of 500 left
}

// Clients start at zero when the limit is enforced.
func ExampleShadow() {
	rl := limiter.New(ringlimittest.New(nil))
	search := rl.Policy("search", 2, time.Minute, limiter.Shadow())
	handler := search.Handler(http.HandlerFunc(hello))
	fmt.Println(statusOf(handler, "/"), statusOf(handler, "/"), statusOf(handler, "/"))

	search = rl.Policy("search", 2, time.Minute) // in the next release
	handler = search.Handler(http.HandlerFunc(hello))
	fmt.Println(statusOf(handler, "/"), statusOf(handler, "/"), statusOf(handler, "/"))
	// Output:
	// 200 200 200
	// 200 200 429
}

// The clock starts on January 1 at 00:00 UTC, when the month in Berlin is an hour old.
func ExampleCalendarMonth() {
	clock := ringlimittest.New(nil)
	rl := limiter.New(clock)
	quota := rl.Policy("quota", 10_000, limiter.CalendarMonth, limiter.Timezone("Europe/Berlin"))
	verdict, err := quota.Allow(context.Background(), "alice")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(verdict.Remaining, "left until", clock.Now().Add(verdict.ResetAfter))
	// Output: 9999 left until 2000-01-31 23:00:00 +0000 UTC
}
