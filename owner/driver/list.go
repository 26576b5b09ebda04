package driver

import "github.com/ringlimit/ringlimit/owner"

// List returns a page of a partition's counters. If this node does not decide for the partition, the
// error is a *transfer.NotMine.
func (d *Driver) List(partition int, from owner.Cursor) (owner.Page, error) {
	page, err := d.cfg.Table.List(partition, d.cfg.Now(), from)
	if err == nil {
		return page, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	_, hint := d.core.Route(partition)
	return owner.Page{}, d.notMine(hint)
}
