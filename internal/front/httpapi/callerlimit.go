package httpapi

import "github.com/ringlimit/ringlimit/limit"

// callerLimit reads the limit that a request brings along.
func (d *decoder) callerLimit() (*limit.CallerLimit, error) {
	raw, err := d.json.ReadValue()
	if err != nil {
		return nil, errSyntax(err)
	}
	end := int(d.json.InputOffset())
	return d.limits.Parse(d.text[end-len(raw) : end])
}
