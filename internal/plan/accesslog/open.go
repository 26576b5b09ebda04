package accesslog

import (
	"archive/tar"
	"bufio"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/transform"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

const unpackIt = "; unpack it into a pipe and use - as the file name"

// unsupported says what to do with a file that begins with one of these signatures.
var unsupported = map[string]string{
	"\xfd7zXZ":         "is compressed with xz" + unpackIt,
	"\x04\x22\x4d\x18": "is compressed with lz4" + unpackIt,
	"\x1f\x9d":         "is compressed with compress" + unpackIt,
	"7z\xbc\xaf":       "is a 7z archive" + unpackIt,
	"PK\x03\x04":       "is a zip archive or a spreadsheet; unpack the archive, or save the spreadsheet as CSV",
	"PAR1":             "is a Parquet file; export it as CSV or JSON",
	"LPKSHHRH":         "is a binary journal; pipe the output of journalctl --file into this command, and use - as the file name",
}

// mostNesting bounds the layers of compression and archives. Compressed logs in a .tar.gz have three.
const mostNesting = 4

// unpack calls read with the text of a file, or of each file in a tar archive. It goes by the file's
// content and not by its name.
func unpack(name string, file io.Reader, nesting int, read func(name string, text io.Reader) error) error {
	const tarMagicAt = 257
	file, start := peek(file)
	switch {
	case nesting > mostNesting:
		return errors.New("has too many layers of compression" + unpackIt)
	case strings.HasPrefix(start, "\x1f\x8b"):
		z, err := gzip.NewReader(file)
		if err != nil {
			return readError(err)
		}
		return unpack(name, z, nesting+1, read)
	case isZstd(start):
		z, err := zstd.NewReader(file, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return readError(err)
		}
		defer z.Close()
		return unpack(name, z, nesting+1, read)
	case strings.HasPrefix(start, "BZh"):
		return unpack(name, bzip2.NewReader(file), nesting+1, read)
	case len(start) > tarMagicAt && strings.HasPrefix(start[tarMagicAt-1:], "\x00ustar"):
		return unpackTar(name, tar.NewReader(file), nesting+1, read)
	}
	for signature, advice := range unsupported {
		if strings.HasPrefix(start, signature) {
			return errors.New(advice)
		}
	}
	text, err := textfile.NewReader(file)
	if err != nil {
		return err
	}
	text, start = peek(text)
	if indentedJSON().MatchString(start) {
		text = transform.NewReader(text, new(flattener))
	}
	return read(name, text)
}

func isZstd(start string) bool {
	isSkippableFrame := len(start) > 4 && start[0]&0xf0 == 0x50 && start[1:4] == "\x2a\x4d\x18"
	return isSkippableFrame || strings.HasPrefix(start, "\x28\xb5\x2f\xfd")
}

func unpackTar(name string, archive *tar.Reader, nesting int, read func(string, io.Reader) error) error {
	for {
		entry, err := archive.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return readError(err)
		}
		if entry.Typeflag != tar.TypeReg || strings.HasPrefix(entry.FileInfo().Name(), "._") { // macOS metadata
			continue
		}
		if err := unpack(name+"/"+entry.Name, archive, nesting, read); err != nil {
			return fmt.Errorf("%q: %w", entry.Name, err)
		}
	}
}

// peek returns a reader with the same content as r, and the first bytes of that content.
func peek(r io.Reader) (_ io.Reader, start string) {
	b := bufio.NewReaderSize(&stickyReader{Reader: r}, 256<<10)
	first, _ := b.Peek(512) // a later Read returns the error again
	return b, string(first)
}

// stickyReader repeats its first error.
type stickyReader struct {
	io.Reader
	err error
}

func (s *stickyReader) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.Reader.Read(p)
	}
	return n, s.err
}

// readError describes an error that ended a file early.
func readError(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("is a truncated archive")
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return errors.New("needs a zstd window of more than 512 MiB; unpack it into a pipe with zstd -dc --long=31, and use - as the file name")
	}
	return fmt.Errorf("cannot be read or unpacked: %w", err)
}
