package wholefile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyASuccessReplacesTheFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "export")
	for _, step := range []struct {
		text string
		err  error
		want string
	}{
		{"first", nil, "first"},
		{"half of the sec", io.ErrUnexpectedEOF, "first"},
		{"third", nil, "third"},
	} {
		size, err := Write(path, func(w io.Writer) error {
			_, err := io.WriteString(w, step.text)
			return errors.Join(err, step.err)
		})
		if !errors.Is(err, step.err) || err == nil && size != int64(len(step.text)) {
			t.Errorf("writing %q returned %d, %v", step.text, size, err)
		}
		if got, err := os.ReadFile(path); string(got) != step.want {
			t.Errorf("after writing %q, the file has %q, %v; want %q", step.text, got, err, step.want)
		}
		if files, err := os.ReadDir(dir); len(files) != 1 {
			t.Errorf("after writing %q, the directory has %v, %v", step.text, files, err)
		}
	}
}
