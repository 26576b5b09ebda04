package deploy_test

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Git for Windows sets core.autocrlf=true. Such a checkout must have the same files, or it cannot build the image.
func TestCheckoutDoesNotDependOnAutocrlf(t *testing.T) {
	if err := exec.Command("git", "ls-files", "--error-unmatch", "../Containerfile").Run(); err != nil {
		t.Skip("needs a clone of the repository")
	}
	unix, windows := checkOut(t, "false"), checkOut(t, "true")
	err := fs.WalkDir(unix, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		want, err := fs.ReadFile(unix, name)
		if err != nil {
			return err
		}
		got, err := fs.ReadFile(windows, name)
		if err == nil && !bytes.Equal(got, want) {
			t.Fatalf("core.autocrlf changes %s; see .gitattributes", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func checkOut(t *testing.T, autocrlf string) fs.FS {
	dir := t.TempDir()
	git := exec.Command("git", "-c", "core.autocrlf="+autocrlf, "checkout-index", "--all", "--prefix="+filepath.ToSlash(dir)+"/")
	git.Dir = ".."
	if output, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return os.DirFS(dir)
}
