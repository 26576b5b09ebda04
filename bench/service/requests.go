package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A replica is one process of a service, with the connections that a load balancer would keep to it.
type replica struct {
	*launch.Process
	address string
	free    chan *traffic.Conn
}

func newReplica(process *launch.Process, address string, conns int) *replica {
	r := &replica{process, address, make(chan *traffic.Conn, conns)}
	for range conns {
		r.free <- &traffic.Conn{Address: address}
	}
	return r
}

func (r *replica) disconnect() {
	close(r.free)
	for conn := range r.free {
		conn.Close()
	}
}

// callers returns a checker for each caller of the service.
func (s *side) callers() []traffic.Checker {
	return slices.Repeat([]traffic.Checker{s.send}, s.service.callers)
}

// send sends a client's request to a random replica.
func (s *side) send(client string) (traffic.Outcome, error) {
	request, err := orderRequest(client)
	if err != nil {
		return 0, err
	}
	r := s.replicas[rand.N(len(s.replicas))]
	conn := <-r.free
	defer func() { r.free <- conn }()
	response, err := conn.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	return response.OutcomeByStatus()
}

// orderRequest derives the client's address from the number in its name.
func orderRequest(client string) ([]byte, error) {
	_, digits, _ := strings.Cut(client, "-")
	number, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, err
	}
	const format = "GET /orders/7 HTTP/1.1\r\nHost: orders\r\nUser-Agent: bench\r\nAccept: */*\r\n" +
		"X-Forwarded-For: 198.18.%d.%d\r\nAuthorization: Bearer %s\r\n\r\n"
	return fmt.Appendf(nil, format, number/256, number%256, client), nil
}
