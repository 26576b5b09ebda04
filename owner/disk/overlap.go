package disk

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"

	"github.com/ringlimit/ringlimit/owner"
)

// In an overlapping restart, the new process serves while the old process still has the data directory. The new process
// follows the old one's log: it asks for a write, reads what was appended, and asks again.

const (
	nodeLockName = "node.lock"
	requestName  = "write-requested"
)

// ErrInUse is the error of [LockDataDir] if another node has the data directory.
var ErrInUse = errInUse

// LockDataDir reserves a whole data directory until the result is closed. The lock of a Disk would not do, because a node
// writes other files before and after its counters.
func LockDataDir(dataDir string) (io.Closer, error) {
	held, err := lock(filepath.Join(dataDir, nodeLockName))
	if err != nil {
		return nil, err
	}
	if InUse(dataDir) { // by a member of a cluster, or by version 0.8.0
		held.Close()
		return nil, errInUse
	}
	return held, nil
}

// AnswerFollowers takes over the counters of followers that have stopped. It also writes all changed counters, including
// those of short windows, if a [Follower] has asked for that.
func (d *Disk) AnswerFollowers(ctx context.Context) {
	request := filepath.Join(d.cfg.DataDir, requestName)
	if _, err := os.Stat(request); err != nil && len(leftFiles(d.dir)) == 0 {
		return
	}
	if !d.takeTurn(ctx) {
		return
	}
	defer d.free()
	if d.loaded && !d.closed {
		d.adoptLeft(ctx)
		_ = d.persist(ctx, d.pass.next, nil) // it reports failures
		_ = os.Remove(request)               // otherwise the follower's wait times out
	}
}

// A Follower reads the counters that another process writes. It changes none of that process's files.
type Follower struct {
	disk *Disk
	read map[uint64]int64 // how many bytes of each file
}

// Follow returns a Follower that passes counters to the Disk's Keep.
func (d *Disk) Follow() *Follower {
	d.hasFollowed.Store(true)
	return &Follower{disk: d}
}

// Ask asks the other process to write its changed counters.
func (f *Follower) Ask() {
	_ = os.WriteFile(f.requestPath(), nil, 0o600) // without a request, the regular checkpoints still arrive
}

// IsAnswered reports whether the other process has written since Ask.
func (f *Follower) IsAnswered() bool {
	_, err := os.Stat(f.requestPath())
	return err != nil
}

func (f *Follower) requestPath() string { return filepath.Join(f.disk.cfg.DataDir, requestName) }

// Read reads the blocks that have been written since the last call. It leaves damaged files to [Disk.Load].
func (f *Follower) Read(ctx context.Context) {
	d := f.disk
	if theirs, _ := d.foreign(); theirs != "" {
		return
	}
	l := &loader{Disk: d, origin: owner.Concurrent, now: d.cfg.Now(), blocks: make(chan raw)}
	l.offset = l.now - d.wall()
	parsed := make(chan struct{})
	go func() {
		defer close(parsed)
		l.work()
	}()
	all, _ := numbers(d.dir)
	read := make(map[uint64]int64, len(all))
	for _, n := range all {
		read[n] = l.readFrom(ctx, pathOf(d.dir, n), f.read[n])
	}
	f.read = read
	close(l.blocks)
	<-parsed
}

// readFrom hands the complete blocks after an offset to the workers, and returns the offset of the next block.
func (l *loader) readFrom(ctx context.Context, path string, offset int64) int64 {
	file, err := os.Open(path)
	if err != nil {
		return offset
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() <= offset {
		return offset
	}
	unread := io.NewSectionReader(file, offset, info.Size()-offset)
	r := reader{from: bufio.NewReaderSize(unread, maxHead), left: unread.Size()}
	if offset == 0 {
		if _, err := r.head(); err != nil {
			return 0
		}
	}
	for ctx.Err() == nil {
		body, sum, err := r.block(nil)
		if err != nil {
			break
		}
		l.blocks <- raw{body, sum, path}
		offset = info.Size() - r.left
	}
	return offset
}
