package main

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestMarkOfAPartialExportFitsItsFormat(t *testing.T) {
	const reason = "nodes d, \"e\"\nare down"
	mark := func(f format) *bytes.Buffer {
		var out bytes.Buffer
		if err := markPartial(f, counterColumns, &out, reason); err != nil {
			t.Fatal(err)
		}
		return &out
	}
	var line struct{ Partial string }
	if err := json.Unmarshal(mark(jsonFormat).Bytes(), &line); err != nil || line.Partial != reason {
		t.Errorf("the JSON line has %+v, %v", line, err)
	}
	rows, err := csv.NewReader(mark(csvFormat)).ReadAll()
	if err != nil || len(rows) != 1 || len(rows[0]) != len(counterColumns.csvHeader) || rows[0][0] != "partial: "+reason {
		t.Errorf("the CSV rows are %q, %v", rows, err)
	}
	if text := mark(textFormat).String(); !strings.HasPrefix(text, "partial: ") || strings.Count(text, "\n") != 1 {
		t.Errorf("the text is %q", text)
	}
}

func TestPartialIsSuggestedOnlyIfItHelps(t *testing.T) {
	fromNode := fmt.Errorf("cannot list the counters: %s", (&status.IncompleteError{Reason: "d and e are down"}).Error())
	for err, want := range map[error]bool{fromNode: true, errors.New("this node is stopping"): false} {
		if got := suggestPartial(err).Error(); strings.Contains(got, "--partial") != want {
			t.Errorf("the message is %q", got)
		}
	}
}
