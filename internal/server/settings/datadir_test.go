package settings

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyANodeThatRunsAloneWantsADefaultDataDir(t *testing.T) {
	for variable, want := range map[string]bool{
		"RINGLIMIT_DEADLINE=1s":    true,
		"RINGLIMIT_EXPECT=1":       true,
		"RINGLIMIT_JOIN=127.0.0.1": false,
		"RINGLIMIT_EXPECT=3":       false,
		"RINGLIMIT_DATA_DIR=data":  false,
		"RINGLIMIT_DATA_DIR=none":  false,
	} {
		s := Default()
		if err := s.Load(nil, LookupIn([]string{variable}), ""); err != nil {
			t.Fatal(err)
		}
		if got := s.wantsDefaultDataDir(); got != want {
			t.Errorf("%s: got %v", variable, got)
		}
	}
}

func TestDataDirNoneInASettingsFileIsNoPath(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ringlimit.yaml")
	if err := os.WriteFile(file, []byte("data_dir: none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := Default()
	if err := s.Load(nil, LookupIn(nil), file); err != nil || s.DataDir != "" || s.wantsDefaultDataDir() {
		t.Errorf("the directory is %q; %v", s.DataDir, err)
	}
}
