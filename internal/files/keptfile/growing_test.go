//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package keptfile

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/files/wholefile"
)

var filling = strings.Repeat("x", minGrowing)

func largeIn(dir string) File { return In(dir, "kept", format, 2*minGrowing) }

// grown returns a file that was saved, and then extended by each of the additions.
func grown(t *testing.T, additions ...string) *Growing {
	t.Helper()
	g := largeIn(t.TempDir()).Growing("]")
	if err := g.Save(writing(filling + "]")); err != nil {
		t.Fatal(err)
	}
	for _, more := range additions {
		if err := g.Append([]byte(more)); err != nil {
			t.Fatal(err)
		}
	}
	return g
}

// additionsIn returns what a plain File reads after the filling.
func additionsIn(t *testing.T, dir string) string {
	t.Helper()
	content, warnings, err := load(largeIn(dir))
	if err != nil || warnings != nil {
		t.Fatal(warnings, err)
	}
	return strings.TrimPrefix(content, filling)
}

func TestAppendLeavesTheFilesThatSaveWould(t *testing.T) {
	g := grown(t)
	content := filling
	for i, more := range []string{"a", "bb", "", "ccc", "d", "e"} {
		if i == 3 { // a restart
			g = g.file.Growing("]")
			if _, err := g.Load(func([]byte) error { return nil }); err != nil {
				t.Fatal(err)
			}
		}
		if err := g.Append([]byte(more)); err != nil {
			t.Fatal(err)
		}
		for suffix, want := range map[string]string{beforeSuffix: content + "]", "": content + more + "]"} {
			got, _ := os.ReadFile(g.file.Path() + suffix)
			if string(got) != string(g.file.header([]byte(want)))+want {
				t.Fatalf("after %q, the file %q is not what Save writes", more, suffix)
			}
		}
		content += more
	}
}

// The machine stops before each step of an Append or Save, with the new file whole or torn.
func TestACrashKeepsAllAcknowledgedAdditions(t *testing.T) {
	for name, change := range map[string]func(*Growing) error{
		"append": func(g *Growing) error { return g.Append([]byte("c")) },
		"save":   func(g *Growing) error { return g.Save(writing(filling + "abc]")) },
	} {
		t.Run(name, func(t *testing.T) {
			g := grown(t, "a", "b")
			crash := func() {
				for _, torn := range []bool{false, true} {
					checkRecovery(t, g.file.dir, torn)
				}
			}
			g.file.disk = disk{
				rename: func(from, to string) error { crash(); return os.Rename(from, to) },
				sync:   func(dir string) error { crash(); return wholefile.SyncDir(dir) },
			}
			if err := change(g); err != nil {
				t.Fatal(err)
			}
			if got := additionsIn(t, g.file.dir); got != "abc]" {
				t.Errorf("the file ends in %q", got)
			}
		})
	}
}

// checkRecovery starts on a copy of a directory in which "c" is being added, and changes the file again.
func checkRecovery(t *testing.T, original string, torn bool) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(original)); err != nil {
		t.Fatal(err)
	}
	g := largeIn(dir).Growing("]")
	if torn {
		_ = os.Truncate(g.file.Path()+newSuffix, minGrowing/2) // if it is there
	}
	var got string
	warnings, err := g.Load(func(content []byte) error {
		got = strings.Trim(string(content), "x]")
		return nil
	})
	if got != "ab" && got != "abc" || warnings != nil || err != nil {
		t.Fatalf("after a crash: %q, %q, %v", got, warnings, err)
	}
	err = g.Append([]byte("d"))
	if errors.Is(err, ErrCannotAppend) {
		err = g.Save(writing(filling + got + "d]"))
	}
	if err != nil || additionsIn(t, dir) != got+"d]" {
		t.Fatalf("the next change: %v", err)
	}
}

func TestAFailedAppendIsUndone(t *testing.T) {
	g := grown(t, "a")
	failure := errors.New("input/output error")
	g.file.disk.sync = func(string) error { return failure }
	if err := g.Append([]byte("b")); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	if got := additionsIn(t, g.file.dir); got != "a]" {
		t.Errorf("the file ends in %q", got)
	}
	if err := g.Append([]byte("c")); !errors.Is(err, ErrCannotAppend) {
		t.Errorf("the next Append: %v", err)
	}
}

func TestAppendExtendsOnlyAFileThatIsItsOwn(t *testing.T) {
	for name, disturb := range map[string]func(t *testing.T, before string) error{
		"removed": func(_ *testing.T, before string) error { return os.Remove(before) },
		"cut":     func(_ *testing.T, before string) error { return os.Truncate(before, 100) },
		"linked":  func(_ *testing.T, before string) error { return os.Link(before, before+".backup") },
		"being read": func(t *testing.T, before string) error {
			file, err := os.Open(before)
			if err == nil {
				lockToRead(file)
				t.Cleanup(func() { file.Close() })
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := grown(t, "a")
			if err := disturb(t, g.file.Path()+beforeSuffix); err != nil {
				t.Fatal(err)
			}
			if err := g.Append([]byte("b")); !errors.Is(err, ErrCannotAppend) {
				t.Fatal(err)
			}
			if got := additionsIn(t, g.file.dir); got != "a]" {
				t.Errorf("the file ends in %q", got)
			}
		})
	}
}

func TestAppendStaysWithinTheLimit(t *testing.T) {
	if err := grown(t).Append([]byte(filling)); !errors.Is(err, ErrCannotAppend) {
		t.Error(err)
	}
}

// writing returns an argument for Growing.Save.
func writing(content string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, content)
		return err
	}
}

func TestASaveWhoseContentFailsChangesNothing(t *testing.T) {
	g := grown(t, "a")
	err := g.Save(func(w io.Writer) error { return errors.Join(writing(filling+filling+filling)(w), errDisk) })
	if got := additionsIn(t, g.file.dir); !errors.Is(err, errDisk) || got != "a]" {
		t.Errorf("the file has %q after the error %v", got, err)
	}
}
