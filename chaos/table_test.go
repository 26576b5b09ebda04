package main

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/play"
	"github.com/ringlimit/ringlimit/chaos/report"
)

func TestInconclusiveIsNotAPass(t *testing.T) {
	outcome := play.Outcome{Lines: []judge.Line{{Name: "rate", Promised: new(30.0), Inconclusive: true}}}
	r := &report.Run{Name: "x", Held: outcome.Held(), Inconclusive: outcome.Inconclusive(), Lines: outcome.Lines}

	var out strings.Builder
	if err := new(settings).show(&out, r); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "x: INCONCLUSIVE") || !strings.Contains(out.String(), "INCONCLUSIVE  rate") {
		t.Errorf("the table is:\n%s", out.String())
	}

	var sums summary
	sums.add(&report.Run{Held: true})
	sums.add(r)
	if code := exitCode(sums.err()); code != exitInconclusive {
		t.Errorf("%v: the exit code is %d, want %d", sums, code, exitInconclusive)
	}
	sums.add(&report.Run{})
	if code := exitCode(sums.err()); code != exitBroken {
		t.Errorf("%v: the exit code is %d, want %d", sums, code, exitBroken)
	}
}
