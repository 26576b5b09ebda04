package keptfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding"
	"errors"
	"hash"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

// minGrowing is the size from which appending is worth a spare copy.
const minGrowing = 16 << 10

// bufferBytes is how much Save writes at once.
const bufferBytes = 32 << 10

// ErrCannotAppend means that Append has not changed the content, which has to be saved whole.
var ErrCannotAppend = errors.New("the file must be rewritten in full")

// Growing is a File whose content can be extended at a cost that does not depend on its size. It is
// not safe for concurrent use.
//
// Like Save, Append never writes to the current file: it prepares a complete new file and renames it
// into place. It makes the new file out of the previous file, which lacks only the last addition and
// the new one, by writing these two and a new checksum. A successful Append leaves the same files as
// Save would, so [File.Load] reads them. After a crash or an error the previous file may be missing.
//
// After a Save or Load the previous file may have any content, so both write a spare copy of the
// current file for the first Append.
type Growing struct {
	file    File
	trailer []byte // ends the content; additions go in front of it

	sum     hash.Hash   // of the content without the trailer; nil: Append is not possible
	current fs.FileInfo // of the file, as it was written or read
	spare   spare
}

// spare is the file that the next Append extends.
type spare struct {
	path  string
	info  fs.FileInfo // to notice that something else has changed it
	lacks []byte      // the last addition
}

// Growing returns the file for contents that end in trailer, such as the bracket of a JSON array.
func (f File) Growing(trailer string) *Growing {
	return &Growing{file: f, trailer: []byte(trailer)}
}

// Load is [File.Load].
func (g *Growing) Load(parse func(content []byte) error) (warnings []string, err error) {
	g.sum = nil
	info, statErr := os.Lstat(g.file.Path())
	var loaded []byte
	warnings, err = g.file.Load(func(content []byte) error {
		loaded = content
		return parse(content)
	})
	if err == nil && statErr == nil && len(warnings) == 0 {
		g.prepare(info, g.file.header(loaded), io.NewSectionReader(bytes.NewReader(loaded), 0, int64(len(loaded))))
	}
	return warnings, err
}

// Save is like [File.Save], but takes the content from write, so that it never has to be in memory.
func (g *Growing) Save(write func(io.Writer) error) error { return g.save(write, g.file.install) }

// SaveAlone is like [File.SaveAlone], but takes the content from write.
func (g *Growing) SaveAlone(write func(io.Writer) error) error {
	return g.save(write, g.file.installAlone)
}

func (g *Growing) save(write func(io.Writer) error, install func() error) error {
	g.sum = nil
	_ = os.Remove(g.file.Path() + spareSuffix) // its room may be needed
	header, info, err := g.file.writeNew(write)
	if err != nil {
		return err
	}
	if err := install(); err != nil {
		return err
	}
	if saved, err := os.Open(g.file.Path()); err == nil { // otherwise the next change is saved whole
		defer saved.Close()
		start := int64(len(header))
		g.prepare(info, header, io.NewSectionReader(saved, start, info.Size()-start))
	}
	return nil
}

// writeNew writes the new file, with the content from write.
func (f File) writeNew(write func(io.Writer) error) (header []byte, info fs.FileInfo, err error) {
	info, err = createSynced(f.Path()+newSuffix, func(file *os.File) error {
		sum := sha256.New()
		afterHeader := io.NewOffsetWriter(file, int64(len(f.header(nil))))
		content := bufio.NewWriterSize(io.MultiWriter(afterHeader, sum), bufferBytes)
		if err := write(content); err != nil {
			return err
		}
		if err := content.Flush(); err != nil {
			return err
		}
		header = f.headerOf(sum.Sum(nil))
		_, err := file.WriteAt(header, 0)
		return err
	})
	return header, info, err
}

// prepare makes the spare copy. If that fails, the next change is saved whole.
func (g *Growing) prepare(current fs.FileInfo, header []byte, content *io.SectionReader) {
	if content.Size() < minGrowing || !endsWith(content, g.trailer) {
		return
	}
	sum := sha256.New()
	body := io.NewSectionReader(content, 0, content.Size()-int64(len(g.trailer)))
	path := g.file.Path() + spareSuffix
	info, err := createSynced(path, func(file *os.File) error {
		whole := io.MultiReader(bytes.NewReader(header), io.TeeReader(body, sum), bytes.NewReader(g.trailer))
		_, err := io.Copy(file, whole)
		return err
	})
	if err != nil {
		_ = os.Remove(path)
		return
	}
	g.sum, g.current, g.spare = sum, current, spare{path: path, info: info}
}

func endsWith(content *io.SectionReader, trailer []byte) bool {
	end := make([]byte, len(trailer))
	n, _ := content.ReadAt(end, content.Size()-int64(len(end))) // n is smaller after an error
	return bytes.Equal(end[:n], trailer)
}

// Append inserts more in front of the trailer, with the guarantees of Save. After an error, only a
// Save can change the file.
func (g *Growing) Append(more []byte) error {
	sum := g.sum
	g.sum = nil
	if sum == nil || g.current.Size()+int64(len(more)) > g.file.most {
		return ErrCannotAppend
	}
	sum.Write(more)
	whole, err := cloneSum(sum)
	if err != nil {
		return ErrCannotAppend
	}
	whole.Write(g.trailer)
	info, err := g.extendSpare(g.file.headerOf(whole.Sum(nil)), more)
	if err != nil {
		return err
	}
	if err := g.file.install(); err != nil {
		return err
	}
	g.spare = spare{g.file.Path() + beforeSuffix, g.current, slices.Clone(more)}
	g.sum, g.current = sum, info
	return nil
}

// cloneSum copies the state of a SHA-256 hash. It does not use hash.Cloner, which a program built
// with GOFIPS140=v1.0.0 lacks.
func cloneSum(sum hash.Hash) (hash.Hash, error) {
	state, err := sum.(encoding.BinaryMarshaler).MarshalBinary()
	if err != nil {
		return nil, err
	}
	clone := sha256.New()
	return clone, clone.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
}

// extendSpare turns the spare into the new file.
func (g *Growing) extendSpare(header, more []byte) (fs.FileInfo, error) {
	fresh := g.file.Path() + newSuffix
	if g.file.disk.rename(g.spare.path, fresh) != nil {
		return nil, ErrCannotAppend
	}
	file, err := os.OpenFile(fresh, os.O_WRONLY, 0)
	if err != nil {
		return nil, ErrCannotAppend
	}
	if !lockToAppend(file) || !unchanged(file, g.spare.info) {
		file.Close()
		return nil, ErrCannotAppend
	}
	_ = file.Chmod(0o600) // it may have come from a backup
	_, err = file.WriteAt(slices.Concat(g.spare.lacks, more, g.trailer), g.spare.info.Size()-int64(len(g.trailer)))
	if err == nil {
		_, err = file.WriteAt(header, 0)
	}
	return wholefile.Finish(file, err)
}

func unchanged(file *os.File, was fs.FileInfo) bool {
	is, err := file.Stat()
	return err == nil && os.SameFile(is, was) && is.Size() == was.Size() && is.ModTime().Equal(was.ModTime())
}
