package transfer

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// beginLine is called before this node decides for a partition. A silent owner may be deciding for it too, on the other
// side of a network partition. A wrong guess costs memory or usage, but never counts a request twice.
func (c *Core) beginLine(p int) {
	apart := slices.ContainsFunc(c.view.members, func(m member) bool {
		return m.Owner && !m.Stopped && (m.State == Dead || m.cutOff != 0)
	})
	c.cfg.Store.BeginLine(p, c.newLine(p), apart)
}

// newLine returns a line that differs between processes, partitions and times. It uses no random numbers, so that the
// simulation can repeat a run.
func (c *Core) newLine(p int) owner.Line {
	text := []byte(c.cfg.Self.ID)
	text = binary.AppendUvarint(text, uint64(c.cfg.Self.Boot))
	text = binary.AppendUvarint(text, uint64(p))
	text = binary.AppendVarint(text, c.now)
	return owner.NewLine(uint64(crc32.ChecksumIEEE(text)))
}
