package main

import (
	"strconv"
	"strings"
	"time"

	adminapi "github.com/ringlimit/ringlimit/internal/admin"
)

// totalColumns are those of usage --previous.
var totalColumns = usageColumns{
	tableHeader: []string{"TIER", "RULE", "CLIENT", "USED", "START", "END"},
	csvHeader:   []string{"tier", "rule", "client", "account", "by", "used", "start", "end"},
	none:        "no usage in the previous period",
	tableRow:    totalInTable,
	csvRow:      totalInCSV,
	object:      func(line *adminapi.UsageLine) any { return line.Total },
}

func totalInTable(line *adminapi.UsageLine) []string {
	t := line.Total
	return []string{
		tableCell(t.Tier), tableCell(t.Rule), tableCell(whoseCounter(t.Client, t.Account, t.By)),
		strconv.FormatInt(t.Used, 10), t.Start.Format(time.RFC3339), t.End.Format(time.RFC3339),
	}
}

func totalInCSV(line *adminapi.UsageLine) []string {
	t := line.Total
	return []string{
		asText(t.Tier), asText(t.Rule), asText(t.Client), asText(t.Account), asText(strings.Join(otherValues(t.By), ",")),
		strconv.FormatInt(t.Used, 10), t.Start.Format(time.RFC3339), t.End.Format(time.RFC3339),
	}
}
