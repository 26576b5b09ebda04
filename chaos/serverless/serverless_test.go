package serverless

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestEachInstanceGetsHalfAsManyTurnsAsTheOneBefore(t *testing.T) {
	var got []int
	for i := range time.Duration(9) {
		got = append(got, whoseTurn(i*turn, 3))
	}
	if want := []int{0, 1, 0, 2, 0, 1, 0, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("the turns are %v, want %v", got, want)
	}
}

// fakeInstance records its signals. While it answers a request for /outer, it gets another request.
type fakeInstance struct {
	signals []syscall.Signal
	client  http.Client
}

func (f *fakeInstance) Signal(s syscall.Signal) error {
	f.signals = append(f.signals, s)
	return nil
}

func (f *fakeInstance) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/outer" {
		return f.client.Get("http://instance/inner")
	}
	return httptest.NewRecorder().Result(), nil
}

func TestAnInstanceRunsUntilItsLastRequestEnds(t *testing.T) {
	instance := new(fakeInstance)
	instance.client.Transport, _ = freeze(instance, instance)
	response, err := instance.client.Get("http://instance/outer")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if want := []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT, syscall.SIGSTOP}; !slices.Equal(instance.signals, want) {
		t.Errorf("the signals are %v, want %v", instance.signals, want)
	}
}
