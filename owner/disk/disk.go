package disk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// Config is what a Disk needs. All fields except Fallback are required.
type Config struct {
	DataDir string // which exists; the log is in its folder "counters"
	Node    string // the node's name and its run, for people who look into the files
	Boot    string
	// Clusters returns the ids of the node's cluster: several if clusters have grown together,
	// none if it has none yet.
	Clusters func() []string

	Table      *owner.Table
	Partitions int
	Partition  func(hash uint64) int
	Seed       *owner.SharedSeed
	// Fallback has the counters of on_failure: local, in a single partition. They are read
	// with the other counters, but only Finish saves them to disk.
	Fallback *owner.Table
	// CopyMemory limits the bytes of handed-off counters that wait for the next checkpoint; see [Disk.HandedOff].
	// It is at most 32 MiB, which is also the default.
	CopyMemory int64
	// Rename gives a counter of an earlier release its current name, and reports whether that is another name. It may be nil.
	Rename func(*owner.Entry) bool

	// Keep takes counters that were read, as they were at that moment of Now. The names in
	// entries are good until it returns. It is called from several goroutines, also with counters
	// that were hashed a moment before Seed has changed.
	Keep func(partition int, at int64, entries []owner.Entry)

	Now      func() int64 // the node's clock, in Unix nanoseconds
	Observer Observer
	Logger   *slog.Logger
}

// Observer is told how the disk does. Its methods must be quick.
type Observer interface {
	// DiskWritten is called after each checkpoint that has succeeded. All files together have size
	// bytes.
	DiskWritten(counters int, bytes, size int64, took time.Duration)
	// DiskDamaged is called after files were read, with how many blocks and ends of files were
	// left out.
	DiskDamaged(parts int)
	// DiskFailing says whether counters cannot be written.
	DiskFailing(failing bool)
}

const (
	// every is how often changed counters are written. So a crash of all nodes costs the
	// charges of that time, and of the time that a checkpoint takes.
	every = 3 * time.Second
	// retry is how often a Disk looks whether it may begin.
	retry = time.Second
	// mostLoad is how long a start waits for the disk. Ten million counters take some seconds.
	mostLoad = time.Minute
	// slowCheckpoint is when a checkpoint takes so long that the disk counts as failing. One of ten
	// million counters takes ten seconds.
	slowCheckpoint = 30 * time.Second
)

// Disk keeps the counters of one node. It is safe for concurrent use.
type Disk struct {
	cfg    Config
	wall   func() int64 // the system's time, which may jump
	dir    string
	latest atomic.Uint64 // the number of the latest file in dir
	health health
	syncer syncer
	read   atomic.Bool // see Loaded

	hasFollowed atomic.Bool   // see Follow
	handedOff   atomic.Bool   // a partition was handed off since the last checkpoint
	stopping    chan struct{} // see Stopping
	prepareStop sync.Once

	// turn guards the following fields for a whole checkpoint. It is not a mutex, because
	// tests in virtual time could not wait for one.
	turn       chan struct{}
	lock       *os.File      // nil: this node may not write
	loaded     bool          // all that there was has been read
	filled     []atomic.Bool // by partition: counters of it were read
	readLate   bool          // files were read while the node was stopping, so the table may have refused their counters
	closed     bool
	ending     atomic.Bool // Finish has been called: nothing is begun any more
	log        log
	checkpoint checkpoint
	pass       pass
}

// New makes a Disk that does nothing before Load.
func New(cfg Config) *Disk {
	d := &Disk{
		cfg:    cfg,
		wall:   func() int64 { return time.Now().UnixNano() },
		dir:    filepath.Join(cfg.DataDir, folder),
		health: health{observer: cfg.Observer, log: cfg.Logger},
		turn:   make(chan struct{}, 1),
		filled: make([]atomic.Bool, cfg.Partitions),

		stopping: make(chan struct{}),
	}
	d.log = log{dir: d.dir, create: create, head: d.head, latest: &d.latest}
	d.syncer = syncer{disk: d, log: d.log, wake: make(chan struct{}, 1), started: make(chan struct{})}
	d.checkpoint.copies.limit = int(min(cfg.CopyMemory, maxQueued))
	return d
}

func (d *Disk) head() head {
	h := head{Node: d.cfg.Node, Boot: d.cfg.Boot}
	if ids := d.cfg.Clusters(); len(ids) > 0 {
		h.Cluster = ids[0]
	}
	return h
}

// Load reads all counters that there are into Keep. If that cannot be done yet, because another
// process uses the data directory or it cannot be read, Run does it when it can. Load returns when
// ctx ends and after a minute, even if the disk does not answer: what is read later is kept, too.
func (d *Disk) Load(ctx context.Context) { d.load(ctx, func() {}) }

// Loaded reports whether this node has the data directory, and has read its counters.
func (d *Disk) Loaded() bool { return d.read.Load() }

// Reload reads them once more, as the table has lost them: they lie elsewhere from now on.
func (d *Disk) Reload(ctx context.Context) {
	d.load(ctx, func() {
		d.log.end() // what is written from now on must outlive the files that are read
		d.syncer.renew.Store(true)
		d.loaded, d.pass = false, pass{first: d.latest.Load() + 1}
	})
}

func (d *Disk) load(ctx context.Context, prepare func()) {
	ended := make(chan struct{})
	go func() {
		d.turn <- struct{}{}
		defer close(ended)
		defer d.free()
		if !d.closed {
			prepare()
			d.begin(ctx)
		}
	}()
	timeout := time.NewTimer(mostLoad)
	defer timeout.Stop()
	select {
	case <-ended:
	case <-ctx.Done():
	case <-timeout.C:
		d.health.fail(errSlow, "continuing without the counters on disk until they have been read")
	}
}

// begin sees to it that this node may write, and has read what there was.
func (d *Disk) begin(ctx context.Context) bool {
	if d.loaded {
		return true
	}
	if err := d.acquire(); err != nil {
		d.health.fail(err, "cannot keep counters on disk; continuing in memory and retrying every second")
		return false
	}
	if d.loaded = d.readAll(ctx); d.loaded {
		d.restoreFallback()
		d.health.recovered()
		d.adoptLeft(ctx)
		d.read.Store(true)
		d.syncer.open()
	}
	return d.loaded
}

// acquire takes the lock of the data directory, unless this node has it.
func (d *Disk) acquire() error {
	if d.lock != nil {
		return nil
	}
	lock, err := lock(filepath.Join(d.cfg.DataDir, lockName))
	if err != nil {
		return err
	}
	if err := d.open(); err != nil {
		lock.Close()
		return err
	}
	d.lock = lock
	return nil
}

// open prepares the folder. That of another cluster is put aside.
func (d *Disk) open() error {
	theirs, err := d.foreign()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if theirs != "" {
		to, err := setAside(d.cfg.DataDir)
		if err != nil {
			return err
		}
		d.cfg.Logger.Warn("the counters on disk belong to a different cluster; starting without them", "theirs", theirs, "ours", d.cfg.Clusters(), "kept_as", to)
	}
	if err := makeFolder(d.dir); err != nil {
		return err
	}
	all, err := numbers(d.dir)
	if err != nil {
		return err
	}
	if len(all) > 0 {
		d.latest.Store(all[len(all)-1])
	}
	d.pass = pass{first: d.latest.Load() + 1}
	return nil
}

// patience is how long the end of a node waits for a disk that does not answer.
const patience = time.Second

// Run writes what has changed every three seconds, until ctx ends. Then it gives the data
// directory back.
func (d *Disk) Run(ctx context.Context) {
	var work sync.WaitGroup
	work.Go(func() { d.checkpoints(ctx) })
	work.Go(func() { d.syncer.run(ctx) })
	ended := make(chan struct{})
	go func() {
		work.Wait()
		close(ended)
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(patience):
		d.cfg.Logger.Error("the disk is not responding; no longer waiting for the write in progress")
	}
}

func (d *Disk) checkpoints(ctx context.Context) {
	timer := time.NewTimer(every)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			timer.Reset(d.step(ctx))
		case <-ctx.Done():
			d.turn <- struct{}{}
			defer d.free()
			d.close()
			return
		}
	}
}

// step does what is due, and returns when to come again.
func (d *Disk) step(ctx context.Context) (next time.Duration) {
	d.turn <- struct{}{}
	defer d.free()
	began := time.Now()
	switch {
	case d.closed || d.ending.Load():
		return every
	case !d.begin(ctx):
		return retry
	}
	slow := time.AfterFunc(slowCheckpoint, func() { d.health.fail(errSlow, cannotWrite) })
	defer slow.Stop()
	if d.write(ctx, d.pass.upTo(d.cfg.Partitions), d.worthWriting()) == nil { // else the next checkpoint tries again
		d.health.recovered()
		d.syncer.open()
	}
	return max(0, every-time.Since(began))
}

// Finish writes all that has changed, and those counters too that end within a minute and are
// not written otherwise. Nothing is written after it. The error is a *MissingError.
func (d *Disk) Finish(ctx context.Context) error {
	d.ending.Store(true)
	finished := make(chan error, 1)
	go func() { finished <- d.finish(ctx) }()
	var err error
	select {
	case err = <-finished:
	case <-ctx.Done(): // the disk may never answer
		err = ctx.Err()
		d.cfg.Logger.Warn("the last write has timed out; fallback counters, if any, may not be on disk")
	}
	if err == nil {
		return nil
	}
	missing := int(d.checkpoint.open.Load())
	for p := range d.cfg.Partitions {
		missing += d.cfg.Table.Changed(p, d.cfg.Now())
	}
	if missing == 0 {
		return nil
	}
	return &MissingError{Counters: missing, Err: err}
}

// MissingError says how many counters an orderly stop has not written, and why.
type MissingError struct {
	Counters int
	Err      error
}

func (e *MissingError) Error() string {
	if e.Counters == 1 {
		return fmt.Sprintf("1 counter is not on disk: %v", e.Err)
	}
	return fmt.Sprintf("%d counters are not on disk: %v", e.Counters, e.Err)
}

func (e *MissingError) Unwrap() error { return e.Err }

func (d *Disk) finish(ctx context.Context) error {
	d.turn <- struct{}{}
	defer d.free()
	if d.closed {
		return nil
	}
	defer d.close()
	if err := d.acquire(); err != nil {
		d.warnOfUnsavedFallback(err)
		return err
	}
	upTo := d.pass.next
	if d.loaded && !d.pass.later { // all that was read is written again, so that it need not stay
		upTo = d.cfg.Partitions
	}
	err := d.write(ctx, upTo, nil)
	d.saveFallback() // after the counters, which matter more
	return err
}

func (d *Disk) close() {
	d.closed = true
	d.syncer.giveUp()
	d.log.end()
	if d.lock != nil {
		d.lock.Close()
		d.lock = nil
	}
}

// worthWriting selects the rules whose counters are written. It returns nil, for all rules, once the node is stopping.
func (d *Disk) worthWriting() func(*algorithm.Rule) bool {
	if d.isStopping() {
		return nil
	}
	return lasting
}

// lasting says whether counters under the rule are worth a write in each checkpoint: one that is as
// good as new after a minute has hardly anything left when its node is back. Those for which
// answers wait are, or the file that has them would go.
func lasting(r *algorithm.Rule) bool {
	return waitsForDisk(r) || r.Cycle() > time.Minute
}
