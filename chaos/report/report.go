package report

import (
	"bytes"
	_ "embed" // for what the page is made of
	"encoding/json"
	"html/template"
	"io"
	"strconv"

	"github.com/ringlimit/ringlimit/chaos/judge"
)

// What the page is made of. echarts.min.js is the "common" build of Apache
// ECharts 6.1.0, as published.
var (
	//go:embed page.html
	page string
	//go:embed page.css
	style string
	//go:embed page.js
	script string
	//go:embed echarts.min.js
	echarts string
)

// Run is what became of one scenario. Its JSON is the output of chaos --json.
type Run struct {
	Name    string       `json:"scenario"`
	About   string       `json:"-"`
	Seed    uint64       `json:"seed"`
	Held    bool         `json:"held"`
	Seconds float64      `json:"seconds"`
	Stuck   string       `json:"stuck,omitempty"`
	Skipped string       `json:"skipped,omitempty"` // why it was not run
	Logs    string       `json:"logs,omitempty"`    // folder, if it was kept
	Lines   []judge.Line `json:"bounds"`
	Series  *Series      `json:"-"` // nil: it was skipped, or no page is written

	Inconclusive bool `json:"inconclusive,omitempty"` // neither held nor broken
}

// Verdict is the run's verdict in a word.
func (r *Run) Verdict() string {
	switch {
	case r.Skipped != "":
		return "skipped"
	case r.Held:
		return "held"
	case r.Inconclusive:
		return "inconclusive"
	}
	return "broken"
}

// Write writes the page. title says what was tried.
func Write(w io.Writer, title string, runs []Run) error {
	t, err := template.New("page").Funcs(template.FuncMap{"amount": Amount, "promise": promise, "margin": margin}).Parse(page)
	if err != nil {
		return err
	}
	var series []*Series
	counts := map[string]int{}
	for i := range runs {
		series = append(series, runs[i].Series)
		counts[runs[i].Verdict()]++
	}
	data, err := json.Marshal(series) // escapes <, so that no text can end the script
	if err != nil {
		return err
	}
	var out bytes.Buffer
	err = t.Execute(&out, map[string]any{
		"Title": title, "Runs": runs, "Counts": counts,
		"Style": template.CSS(style), "Script": template.JS(script), "Echarts": template.JS(echarts), "Data": template.JS(data),
	})
	if err != nil {
		return err
	}
	_, err = w.Write(out.Bytes())
	return err
}

// Amount is a figure for people.
func Amount(x float64, unit string) string {
	if unit != "" {
		return strconv.FormatFloat(x, 'f', 1, 64) + " " + unit
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}

func promise(l judge.Line) string { return Amount(*l.Promised, l.Unit) }

func margin(l judge.Line) string { return Amount(*l.Promised-l.Measured, l.Unit) }
