//go:build !linux

package socket

import (
	"errors"
	"time"
)

// An Alarm is a timer of the kernel. Only Linux has it.
type Alarm struct{}

// NewAlarm always fails.
func NewAlarm(func()) (*Alarm, error) { return nil, errors.ErrUnsupported }

// Set does nothing.
func (*Alarm) Set(time.Duration) {}

// Stop does nothing.
func (*Alarm) Stop() {}

// Close does nothing.
func (*Alarm) Close() {}
