package requests

import (
	"errors"
	"time"
)

// ErrNoHold means that the hold with the given id ended some time ago, or that the node that kept it has
// crashed. Nothing was charged.
var ErrNoHold = errors.New("there is no such hold: it has ended, or its node has crashed")

// The default and maximum time for which a node keeps a hold that its caller neither settles nor
// renews.
const (
	DefaultHoldTTL = time.Minute
	MaxHoldTTL     = 24 * time.Hour
)
