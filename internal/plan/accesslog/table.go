package accesslog

import (
	"bufio"
	"cmp"
	"encoding/csv"
	"slices"
	"strings"
)

// A header is the line that names the columns of a CSV or W3C log.
type header struct {
	text      string
	separator rune // 0 for W3C, which uses spaces or tabs
	depth     int  // the number of wrappers around it
}

// csvSeparators are the separators that a CSV file may use.
const csvSeparators = ",;\t|"

// table has the columns of the current header.
type table struct {
	header    header
	columns   fieldList
	server    server
	hasRoutes bool

	cells  []string
	buffer *bufio.Reader // reused for each row
}

// split returns the cells of a row, which are valid until the next call.
func (t *table) split(row string, separator rune) []string {
	if separator == 0 {
		separator = '\t'
		if !strings.Contains(row, "\t") {
			separator = ' '
			row = strings.TrimSpace(row)
		}
	}
	if !strings.Contains(row, `"`) {
		t.cells = slices.AppendSeq(t.cells[:0], strings.SplitSeq(row, string(separator)))
		return t.cells
	}
	if t.buffer == nil {
		t.buffer = bufio.NewReader(nil)
	}
	t.buffer.Reset(strings.NewReader(row))
	reader := csv.NewReader(t.buffer)
	reader.Comma = separator
	reader.LazyQuotes = true
	reader.TrimLeadingSpace = separator != '\t'
	cells, _ := reader.Read() // with LazyQuotes, no row is invalid
	return cells
}

func (p *parser) columnsOf(h header) (columns fieldList) {
	for _, name := range p.table.split(h.text, h.separator) {
		columns = append(columns, p.fields.named(name))
	}
	return columns
}

// readDirective reports whether a text is a W3C directive such as #Fields, and applies it.
func (p *parser) readDirective(l layer) bool {
	if !strings.HasPrefix(l.text, "#") {
		return false
	}
	name, value, _ := strings.Cut(l.text[1:], ":")
	switch name {
	case "Fields":
		if !p.custom {
			p.setHeader(header{text: strings.Join(strings.Fields(value), " "), depth: l.depth})
		}
	case "Software":
		p.state.fromIIS = strings.Contains(value, "Microsoft") || strings.Contains(value, "IIS")
	default:
		return listed(name, "Version Date Start-Date End-Date Remark")
	}
	return true
}

func (p *parser) setHeader(h header) {
	p.state.header = h
	p.last = shortcut{}
}

// readCSVHeader reports whether a line is a CSV header, and applies it. It picks the layer and the
// separator that give the most known columns.
func (p *parser) readCSVHeader(layers []layer) bool {
	if p.custom || slices.Contains(layers[0].kinds[:], csvWrapper) || isObject(layers[len(layers)-1].text) {
		return false
	}
	var best header
	mostKnown := 1
	for _, l := range slices.Backward(layers) {
		for _, separator := range csvSeparators {
			if !strings.ContainsRune(l.text, separator) || !areNames(p.table.split(l.text, separator)) {
				continue
			}
			h := header{l.text, separator, l.depth}
			known := slices.DeleteFunc(p.columnsOf(h), func(f *field) bool { return len(f.uses) == 0 })
			if len(known) > mostKnown && describesRequests(known) {
				best, mostKnown = h, len(known)
			}
		}
	}
	if best.text != "" {
		p.setHeader(best)
	}
	return best.text != ""
}

// describesRequests tells a header from a stray line such as "missing fields, path, status".
func describesRequests(columns fieldList) bool {
	return columns.has(roleTime) && slices.ContainsFunc([]int{roleAddress, roleClient, rolePath, roleRequest, roleMessage}, columns.has)
}

// areNames reports whether cells look like the names of columns, and not like data.
func areNames(cells []string) bool {
	return len(cells) > 1 && !slices.ContainsFunc(cells, func(cell string) bool {
		cell = strings.TrimSpace(cell)
		return len(cell) > 1 && isDigits(cell[:2]) || strings.HasPrefix(cell, "/")
	})
}

// loadColumns makes p.table agree with the current header.
func (p *parser) loadColumns() {
	t := &p.table
	if t.header == p.state.header {
		return
	}
	t.header = p.state.header
	t.columns = p.columnsOf(t.header)
	t.hasRoutes = t.columns.has(roleRequest) || t.columns.has(rolePath)
	t.server = ""
	for _, column := range t.columns {
		t.server = cmp.Or(t.server, column.server)
	}
}

// parseAsRow reads a line as a row under the current header. A row has no more wrappers than its header.
func (p *parser) parseAsRow(layers []layer, r *Request) (why string) {
	why = noFormat
	if p.state.header.text == "" || isObject(layers[len(layers)-1].text) {
		return why
	}
	for _, l := range slices.Backward(layers) {
		if l.depth > p.state.header.depth {
			continue
		}
		reason := p.parseRow(l, r)
		if !mayBeMisread(reason) {
			return reason
		}
		why = moreSpecific(why, reason)
	}
	return why
}

func (p *parser) parseRow(l layer, r *Request) (why string) {
	p.loadColumns()
	t := &p.table
	p.format = format{csvFormat, t.server, l.wrappers}
	row, complete := p.joinRow(l.text)
	if !complete {
		return notALine
	}
	if t.header.separator == 0 {
		p.format.name = w3cFormat
		if p.state.fromIIS {
			p.format.server = iis
		}
	}
	cells := t.split(row, t.header.separator)
	if t.header.separator == 0 && len(cells) < len(t.columns) { // IIS does not escape a quote in a user agent
		cells = strings.Fields(row)
	}
	filled := len(cells)
	for filled > 0 && strings.TrimSpace(cells[filled-1]) == "" {
		filled--
	}
	if filled == 0 {
		return notALine
	}
	if len(cells) < len(t.columns) || filled > len(t.columns) {
		return wrongColumns
	}
	clear(p.values)
	for i, column := range t.columns {
		p.values.set(column, strings.TrimSpace(cells[i]))
	}
	path := &p.values[rolePath]
	hasRoute := path.text != "" && !namesLogFile(path.from, path.text)
	if !hasRoute && p.carriesLine() && p.values[roleAddress].text == "" && p.values[roleClient].text == "" {
		return p.parseWrapped(layer{p.values[roleMessage].text, l.with(csvWrapper)}, r)
	}
	return p.request(r, t.hasRoutes)
}

// Bounds on a CSV row that spans several lines.
const (
	longestRow   = 64 << 10
	mostRowLines = 100
)

// joinRow collects the lines of a CSV row that has a line break in a quoted cell. A row that was cut
// off inside quotes must not swallow the rows after it.
func (p *parser) joinRow(line string) (row string, complete bool) {
	t := &p.table
	if t.header.separator == 0 {
		return line, true
	}
	separator := string(t.header.separator)
	start := p.state.row
	p.state.row = ""
	if start != "" {
		cells := t.split(line, t.header.separator)
		isNewRow := len(cells) == len(t.columns) && !strings.Contains(cells[0], `"`)
		if isNewRow || len(start) > longestRow || strings.Count(start, "\n") >= mostRowLines {
			p.droppedRow = start
		} else {
			line = start + "\n" + line
		}
	}
	if strings.Count(line, `"`)%2 == 0 {
		return line, true
	}
	// A separator adds a cell unless it is inside quotes.
	cells := len(t.split(line, t.header.separator))
	if len(t.split(line+separator, t.header.separator)) > cells {
		return line, true
	}
	p.state.row = line
	return "", false
}
