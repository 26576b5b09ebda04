package watch

import (
	"reflect"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestRegionHasTheWorstOfEachLink(t *testing.T) {
	up := func(region string, ms float64) status.Link {
		return status.Link{Region: region, Up: true, RoundTripMS: ms}
	}
	down := status.Link{Region: "ap", Problem: "connection refused" + strings.Repeat("!", 5000)}
	s := survey(t, newNode(), newNode(), newNode(), newNode())
	if r := s.Status().Region; r != nil {
		t.Errorf("a cluster that is no region has %+v", r)
	}
	for i, r := range []*status.Region{
		{Name: "eu", Borrowing: 1, Links: []status.Link{up("us", 80), up("ap", 200)}, WaitsFor: []string{"us"}},
		{Name: "eu", Borrowing: 2, Links: []status.Link{up("us", 90), down}, WaitsFor: []string{"ap", "us"}},
		{Name: "eu", Borrowing: 4, Links: []status.Link{up("us", 70), up("ap", 210)}},
		nil, // it has yet to get the list
	} {
		s.Answers[i].Report.Health.Region = r
	}
	c := s.Status()
	want := &status.Region{Name: "eu", Borrowing: 7, Links: []status.Link{down, up("us", 90)}, WaitsFor: []string{"ap", "us"}}
	if !reflect.DeepEqual(c.Region, want) {
		t.Errorf("got %+v, want %+v", c.Region, want)
	}
	if len(c.Problems) != 2 {
		t.Fatalf("%+v", c.Problems)
	}
	if p := c.Problems[0]; p.Text != "The link to region ap is down on n1" || !strings.Contains(p.Advice, "connection refused") || len(p.Advice) > 600 {
		t.Errorf("%+v", p)
	}
	if p := c.Problems[1]; p.Text != "The updated region list has not reached: ap, us" || !strings.Contains(p.Advice, "gone: true") {
		t.Errorf("%+v", p)
	}
}
