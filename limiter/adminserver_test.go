package limiter

import (
	"net"
	"net/http"
	"testing"
	"time"
)

func TestServeAdminTakesItsPortWhenItIsFree(t *testing.T) {
	t.Parallel()
	old, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := old.Addr().String()
	rl := mustOpen(t)
	expect(t, "a wrong address is refused", rl.ServeAdmin("no port") != nil, true)
	if err := rl.ServeAdmin(address); err != nil {
		t.Fatal(err)
	}
	old.Close()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answers := func() bool {
		response, err := client.Get("http://" + address + "/metrics")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	}
	for end := time.Now().Add(time.Minute); !answers(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the port does not answer")
		}
	}
	mustClose(t, rl)
	expect(t, "the port answers after Close", answers(), false)
}
