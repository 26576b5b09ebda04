//go:build !linux

package netns

import "github.com/ringlimit/ringlimit/chaos/holder"

// inside is never reached: New fails where there are no namespaces.
func (h namespace) inside(func() error) error { return holder.ErrUnable }
