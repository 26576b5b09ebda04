package limitjson

import (
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

const (
	cachedLimits   = 4
	maxCachedBytes = 512
)

// A Cache remembers the limits that it has parsed last, because a store sends the same limit with every check.
// The zero value is ready to use. A Cache is not safe for concurrent use.
type Cache struct {
	texts  [cachedLimits]string
	limits [cachedLimits]limit.CallerLimit
	oldest int
}

// Parse is like the function [Parse].
func (c *Cache) Parse(text string) (*limit.CallerLimit, error) {
	if text == "" || len(text) > maxCachedBytes {
		return Parse(text)
	}
	for i := range c.texts {
		if c.texts[i] == text {
			l := c.limits[i]
			return &l, nil
		}
	}
	text = strings.Clone(text) // otherwise the cache would keep the whole body, including its keys
	l, err := Parse(text)
	if err == nil && l != nil {
		c.texts[c.oldest] = text
		c.limits[c.oldest] = *l
		c.oldest = (c.oldest + 1) % cachedLimits
	}
	return l, err
}
