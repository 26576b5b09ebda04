package serverless

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync"
	"syscall"
)

type signaler interface {
	Signal(syscall.Signal) error
}

// A freezer is the transport to an instance. It lets the instance run only while a request is in flight.
type freezer struct {
	instance signaler
	next     http.RoundTripper

	mu       sync.Mutex
	inFlight int
}

// freeze stops an instance until its first request.
func freeze(instance signaler, next http.RoundTripper) (*freezer, error) {
	return &freezer{instance: instance, next: next}, instance.Signal(syscall.SIGSTOP)
}

// RoundTrip reads the whole response, because a frozen instance could not send the rest.
func (f *freezer) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	defer func() { err = errors.Join(err, f.end()) }()
	if err := f.begin(); err != nil {
		return nil, err
	}
	response, err := f.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

func (f *freezer) begin() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inFlight++
	if f.inFlight > 1 {
		return nil
	}
	return f.instance.Signal(syscall.SIGCONT)
}

func (f *freezer) end() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inFlight--
	if f.inFlight > 0 {
		return nil
	}
	return f.instance.Signal(syscall.SIGSTOP)
}
