// Package watch notices changes to files that a running server uses, such as rules, tokens and certificates.
//
// A change is applied only after the same content has been read twice, because a file that is still being written may
// be valid but incomplete.
//
// Files are polled and compared by content. The kernel's notifications miss changes on network file systems, in bind
// mounts and behind the symlinks of a Kubernetes ConfigMap, and a copy may keep the time and size (cp -p, rsync -t).
package watch

import (
	"crypto/sha256"
	"errors"
	"fmt"
)

// A Sum identifies the content of a file.
type Sum [sha256.Size]byte

// Hash returns the sum of content that consists of several parts.
func Hash(parts ...[]byte) Sum {
	h := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(h, "%d\n", len(part))
		h.Write(part)
	}
	return Sum(h.Sum(nil))
}

// ReadError is the error of a file that cannot be read, as opposed to one whose content is refused.
type ReadError struct{ Err error }

func (e *ReadError) Error() string { return e.Err.Error() }
func (e *ReadError) Unwrap() error { return e.Err }

// Temporary marks an error of an apply function that may go away while the file stays the same, such as a full disk.
// Each poll then tries the content again. Temporary(nil) is nil.
func Temporary(err error) error {
	if err == nil {
		return nil
	}
	return temporaryError{err}
}

type temporaryError struct{ error }

func (e temporaryError) Unwrap() error { return e.error }

// File watches a file, or several files that change together. It is not safe for concurrent use.
type File[T any] struct {
	read func() (T, Sum, error)

	last    Sum  // the content that was read last
	handled Sum  // the content that was applied or refused last; zero after a read error was reported
	retry   bool // handled was refused with a temporary error

	readError string // why the last read failed, or ""
	reported  bool   // readError has been returned
}

// Open reads a file for the first time and returns its content, which the caller is expected to apply.
func Open[T any](read func() (T, Sum, error)) (*File[T], T, error) {
	content, sum, err := read()
	if err != nil {
		return nil, content, err
	}
	return &File[T]{read: read, last: sum, handled: sum}, content, nil
}

// Poll reads the file, and calls apply if it has read the same new content twice. It reports whether apply has succeeded.
//
// Each error is returned only once, so the caller can log all of them. An error from apply is returned once for each
// content. A [*ReadError] is returned when two reads in a row fail alike, because a file may be missing for a moment
// while it is replaced. Once such a file can be read again it is applied, even if its content is the same as before.
func (f *File[T]) Poll(apply func(T) error) (applied bool, err error) {
	content, sum, err := f.read()
	if err != nil {
		return false, f.pollFailed(err)
	}
	f.readError = ""
	stable := sum == f.last
	f.last = sum
	isNew := sum != f.handled
	if !stable || !isNew && !f.retry {
		return false, nil
	}
	err = f.apply(content, sum, apply)
	if err != nil && !isNew && f.retry {
		return false, nil // a temporary error was returned for this content before
	}
	return err == nil, err
}

func (f *File[T]) pollFailed(err error) error {
	if err.Error() != f.readError {
		f.readError = err.Error()
		f.reported = false
		return nil
	}
	if f.reported {
		return nil
	}
	return f.reportReadError(err)
}

// Reload reads the file and applies it at once, even if it has not changed. It returns any error, even one that was
// returned before.
func (f *File[T]) Reload(apply func(T) error) error {
	content, sum, err := f.read()
	if err != nil {
		return f.reportReadError(err)
	}
	f.readError = ""
	f.last = sum
	return f.apply(content, sum, apply)
}

// Idle reports whether the last read has left nothing for later polls to do.
func (f *File[T]) Idle() bool { return f.last == f.handled && !f.retry && f.readError == "" }

func (f *File[T]) apply(content T, sum Sum, apply func(T) error) error {
	err := apply(content)
	f.handled = sum
	_, f.retry = errors.AsType[temporaryError](err)
	return err
}

func (f *File[T]) reportReadError(err error) error {
	f.readError = err.Error()
	f.reported = true
	f.handled = Sum{}
	return &ReadError{err}
}
