package document

import "github.com/ringlimit/ringlimit/internal/files/syntax"

// ParseJSON returns the only value of a JSON text that has at most maxValues keys and values. A mapping
// keeps its duplicate keys.
func ParseJSON(data []byte, maxValues int) (*Value, error) {
	b := treeBuilder{json: true}
	err := CheckJSONSize(data, maxValues)
	if err == nil {
		err = syntax.ScanJSON(data, maxTreeDepth, b.visit)
	}
	if err == nil {
		return b.root, nil
	}
	problem := AsError(err)
	if isMalformed(err) {
		problem.Text = "is not a single JSON value: " + problem.Text
	}
	return nil, problem
}

// CheckJSONSize refuses a JSON text with more than maxValues keys and values.
func CheckJSONSize(data []byte, maxValues int) error {
	if len(data) <= maxValues {
		return nil
	}
	return syntax.ScanJSON(data, maxTreeDepth, valueCounter(maxValues))
}
