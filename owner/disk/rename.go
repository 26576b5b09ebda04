package disk

import (
	"bufio"
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

// renameInFile replaces a file by one that has the same counters under their current names, because an old name may have
// a credential. The checkpoints would replace the file too, but a node that stops soon has to keep the files that it
// has read.
func (d *Disk) renameInFile(path string) {
	content, err := os.ReadFile(path)
	if err == nil {
		err = wholefile.Rewrite(path, func(file io.Writer) error { return d.writeRenamed(file, content) })
	}
	isGoneOrEmpty := errors.Is(err, os.ErrNotExist) || errors.Is(err, errCutShort)
	if err != nil && !isGoneOrEmpty {
		d.cfg.Logger.Warn("cannot rewrite a counter file of an earlier release; it may have readable keys until it is replaced", "file", path, "error", err)
	}
}

// writeRenamed writes the content of a file with the current names. It leaves out what is damaged, as a load does.
func (d *Disk) writeRenamed(file io.Writer, content []byte) error {
	r := reader{from: bufio.NewReaderSize(bytes.NewReader(content), maxHead), left: int64(len(content))}
	h, err := r.head()
	if err != nil {
		return err
	}
	if _, err := file.Write(h.encode()); err != nil {
		return err
	}
	p := parser{seed: d.cfg.Seed, rename: d.cfg.Rename}
	for {
		body, sum, err := r.block(nil)
		if err != nil {
			return nil //nolint:nilerr // the file ends here, or the rest of it is damaged
		}
		if crc32.Checksum(body, castagnoli) != sum || p.parse(body) != nil || len(p.entries) == 0 {
			continue
		}
		var renamed block
		for i := range p.entries {
			renamed.add(&p.entries[i])
		}
		if _, err := file.Write(renamed.seal(p.wall)); err != nil {
			return err
		}
	}
}
