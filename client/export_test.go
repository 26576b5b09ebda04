package client

import "time"

// PretendFrozen makes the client believe that its process has been frozen for the given time.
func (c *Client) PretendFrozen(d time.Duration) { c.freezes.ranAt.Add(-int64(d)) }
