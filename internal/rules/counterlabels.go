package rules

// CounterLabels returns what a counter counts by, such as "client" or "attribute org", in the order of
// [CounterName].Values. It returns nil if the name is not that of a counter.
func CounterLabels(name []byte) (labels []string) {
	_, rest, _ := cutEntity(name)
	_, rest, _ = cutPart(rest) // the rule
	_, rest, _ = cutPart(rest) // the algorithm
	by, _, _ := cutLabels(rest)
	for _, d := range by {
		labels = append(labels, d.Label)
	}
	return labels
}
