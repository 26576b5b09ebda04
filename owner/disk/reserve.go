package disk

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const reservationPrefix = "process-"

// thisProcess names the process. A process ID would not do, because containers that share a volume all have the ID 1.
var thisProcess = rand.Text()

// Reserve returns [ErrInUse] if another node of this process has reserved the directory. Other processes do not count.
func Reserve(dataDir string) (release func() error, err error) {
	removeAbandonedReservations(dataDir)
	path := filepath.Join(dataDir, reservationPrefix+thisProcess)
	held, err := lock(path)
	if err != nil {
		return nil, err
	}
	return func() error {
		err := held.Close()
		_ = os.Remove(path) // otherwise a later Reserve removes it
		return err
	}, nil
}

// removeAbandonedReservations cleans up after processes that have ended without a release.
func removeAbandonedReservations(dataDir string) {
	entries, _ := os.ReadDir(dataDir)
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil || !strings.HasPrefix(entry.Name(), reservationPrefix) {
			continue
		}
		if time.Since(info.ModTime()) < time.Minute { // its process may be about to lock it
			continue
		}
		path := filepath.Join(dataDir, entry.Name())
		if held, err := lock(path); err == nil {
			_ = errors.Join(held.Close(), os.Remove(path)) // the next Reserve tries again
		}
	}
}
