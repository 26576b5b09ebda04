package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

var realProcesses = flag.Bool("real", false, "run the tests with three processes, which take up to a minute")

// TestMain lets the test binary be a gateway.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "gateway" {
		os.Args = os.Args[1:]
		main()
		return
	}
	os.Exit(m.Run())
}

// freeAddresses returns those of three gateways: for customers, for peers, and for gossip.
func freeAddresses(t *testing.T) []string {
	if !*realProcesses {
		t.Skip("needs -real")
	}
	addresses, err := launch.FreeAddresses(9)
	must(t, err)
	return addresses
}

func startGateways(t *testing.T, at []string) (gateways []*launch.Process) {
	var group launch.Group
	t.Cleanup(group.Kill)
	for i := range 3 {
		args := []string{os.Args[0], "gateway", "-listen", at[i], "-peer", at[3+i], "-gossip", at[6+i], "-join", strings.Join(at[6:], ",")}
		gateway, err := group.Launch(launch.Command{Args: args})
		must(t, err)
		gateways = append(gateways, gateway)
	}
	for i, gateway := range gateways {
		must(t, gateway.AwaitPort(t.Context(), at[i]))
	}
	time.Sleep(time.Second) // the counters move to their owners
	return gateways
}

// Twelve callers use up the tokens of one customer at all gateways. Only the four calls that run last can exceed the
// limit, each by what it has cost beyond what it held.
func TestRealParallelCallsKeepTheLimit(t *testing.T) {
	at := freeAddresses(t)
	startGateways(t, at)
	for customer, most := range map[string]int{"alice": estimate, "bob": 2 * estimate} {
		if second := time.Now().Second(); second >= 52 { // a new window would bring new tokens
			time.Sleep(time.Duration(60-second) * time.Second)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
		var mu sync.Mutex
		var calls, total int
		beyond := make([]int, 4)
		var callers sync.WaitGroup
		for i := range 12 {
			callers.Go(func() {
				spend(ctx, t, at[i%3], customer, most, func(cost, held int) {
					mu.Lock()
					defer mu.Unlock()
					calls, total, beyond = calls+1, total+cost, append(beyond, cost-held)
				})
			})
		}
		callers.Wait()
		cancel()
		slices.SortFunc(beyond, func(a, b int) int { return cmp.Compare(b, a) })
		bound := 100_000 + beyond[0] + beyond[1] + beyond[2] + beyond[3]
		t.Logf("calls of up to %d tokens: %d have cost %d; the bound is %d", most, calls, total, bound)
		if total < 100_000 || total > bound {
			t.Error("that is not from 100000 to the bound")
		}
	}
}

// spend calls until the tokens are used up. It tells of each call what it has cost, and held at least.
func spend(ctx context.Context, t *testing.T, address, customer string, most int, tell func(cost, held int)) {
	for {
		cost := 2 + rand.N(most-1)
		response, err := chat(ctx, address, customer, cost-2, 2)
		if err != nil {
			t.Error(err)
			return
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		switch {
		case err != nil:
			t.Error("a stream has broken off:", err)
			return
		case response.StatusCode != http.StatusOK && strings.Contains(string(body), `"retry_after"`):
			return
		case response.StatusCode != http.StatusOK: // in use
			time.Sleep(10 * time.Millisecond)
		case strings.Contains(response.Header.Get("Ratelimit"), `"tokens";a=0;`):
			tell(cost, 1) // it has held what was left
		default:
			tell(cost, estimate)
		}
	}
}

// Each gateway is killed once, in a cluster with the same names, so one of them also owns the counter.
func TestRealSlotsOfAKilledGatewayAreFree(t *testing.T) {
	at := freeAddresses(t)
	for victim := range 3 {
		t.Run(fmt.Sprint(victim), func(t *testing.T) {
			gateways, other := startGateways(t, at), at[(victim+1)%3]
			admitted := func(address string) bool {
				response, err := chat(t.Context(), address, "alice", 1, 10_000)
				if err != nil {
					t.Fatal(err)
				}
				if response.StatusCode != http.StatusOK {
					_, _ = io.Copy(io.Discard, response.Body)
				}
				return response.StatusCode == http.StatusOK
			}
			for range 4 {
				if !admitted(at[victim]) {
					t.Fatal("one of four calls was refused")
				}
			}
			if time.Sleep(time.Second + rand.N(time.Second)); admitted(other) {
				t.Fatal("a fifth call was admitted")
			}
			if err := gateways[victim].Signal(syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			killed := time.Now()
			for running := 0; running < 4 && time.Since(killed) < 10*time.Second; {
				if admitted(other) {
					running++
				} else {
					time.Sleep(5 * time.Millisecond)
				}
			}
			took := time.Since(killed)
			if t.Logf("four new calls run %v after the kill", took.Round(time.Millisecond)); took > time.Second/2 {
				t.Error("that is more than half a second")
			}
			if admitted(other) {
				t.Error("a fifth call was admitted afterwards")
			}
		})
	}
}
