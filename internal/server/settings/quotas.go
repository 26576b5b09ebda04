package settings

import (
	"strconv"
	"strings"
)

// QuotaShare returns LogQuotas in percent, or 0 if it is off. It returns false if the setting is invalid.
func (s *Node) QuotaShare() (percent int, ok bool) {
	text := strings.ToLower(strings.TrimSpace(s.LogQuotas))
	if text == "" || text == "off" {
		return 0, true
	}
	percent, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(text, "%")))
	return percent, err == nil && 1 <= percent && percent <= 100
}
