package member

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
)

const (
	// attemptMax limits one wait for the leader, after which the status says what is wrong.
	attemptMax = 2 * time.Second

	// partSuffix marks an incomplete file. Only these are written to: others may be hard links.
	partSuffix = ".part"
)

// errOldSnapshot ends an attempt to catch up; see replica.OldestSnapshot.
var errOldSnapshot = errors.New("the snapshot is older than this member's log")

// obtainSnapshot joins the cluster unless this node is a member, and gathers a complete
// snapshot in replica.Incoming. It retries until ctx ends, except after a local I/O error
// or the offer of a snapshot from before the entry oldest.
func (m *Member) obtainSnapshot(ctx context.Context, id replica.ID, oldest uint64) error {
	report := m.enter
	if m.Store() != nil {
		report = func(_, detail string) { m.enter(peer.StateRunning, "repairing its damaged store: "+detail) }
	}
	report(peer.StateJoining, "asking the leader")
	for pause := time.Duration(0); timing.Sleep(ctx, pause); pause = min(2*pause+50*time.Millisecond, time.Second) {
		if m.discarded(ctx) {
			return replica.ErrReleased
		}
		state := peer.StateJoining
		c, err := m.join(ctx, id)
		if err == nil {
			state = peer.StateSnapshot
			report(state, "fetching a snapshot")
			stop := context.AfterFunc(ctx, c.Close)
			err = m.fetch(ctx, c, oldest)
			stop()
			c.Close()
		}
		if errors.Is(err, parley.NotAllowed) && !m.host.listedIn(m.id) { // it was removed meanwhile
			return replica.ErrReleased
		}
		_, local := errors.AsType[*os.PathError](err)
		_, link := errors.AsType[*os.LinkError](err)
		diskFault := (local || link) && !errors.Is(err, syscall.ENOSPC)
		if err == nil || errors.Is(err, peer.ErrDuplicateID) || errors.Is(err, errNewID) || errors.Is(err, errOldSnapshot) || diskFault {
			return err
		}
		report(state, err.Error())
	}
	return ctx.Err()
}

// join returns a connection on which a member sends a snapshot that lists this one.
func (m *Member) join(ctx context.Context, id replica.ID) (*peer.Conn, error) {
	if err := m.inheritID(ctx, id); err != nil {
		return nil, err
	}
	attempt, cancel := context.WithTimeout(ctx, attemptMax)
	defer cancel()
	cluster, err := m.shard.Join(attempt)
	if errors.Is(err, context.DeadlineExceeded) && m.Store() == nil {
		if source := m.sourceWithoutLeader(ctx, id); source != "" {
			return m.shard.Snapshot(ctx, source)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := m.host.joined(cluster); err != nil {
		return nil, err
	}
	if known := m.host.client.Map(); known != nil { // the leader's snapshot has every split that is known
		m.bound.Store(uint32(known.Owner(m.id).To))
	}
	return m.shard.Snapshot(attempt, "")
}

// sourceWithoutLeader returns the running member that has applied most, if this node is a voter:
// there may be no leader until it can vote again.
func (m *Member) sourceWithoutLeader(ctx context.Context, id replica.ID) string {
	s, err := m.shard.Status(ctx)
	follows := func(n peer.Node) bool { return n.ID == id && n.Role == peer.RoleFollower }
	if err != nil || s.Leader != "" || !slices.ContainsFunc(s.Nodes, follows) {
		return ""
	}
	var best peer.Node
	for _, n := range s.Nodes {
		if n.State == peer.StateRunning && n.Applied > best.Applied {
			best = n
		}
	}
	return best.Address
}

func (m *Member) fetch(ctx context.Context, c *peer.Conn, oldest uint64) error {
	files, total, err := receiveListing(c, oldest)
	if err != nil {
		return err
	}
	m.sums.keep(files)
	m.progress(func(p *peer.Progress) { *p = peer.Progress{Total: total} })
	if err := c.Busy(func() error { return prune(m.dir.join(replica.Incoming), files) }); err != nil {
		return err
	}
	for _, f := range files {
		if err := m.fetchFile(ctx, c, f); err != nil {
			return fmt.Errorf("fetch %s: %w", f.Name, err)
		}
	}
	return nil
}

func receiveListing(c *peer.Conn, oldest uint64) (files []file, total int64, err error) {
	var l listing
	switch err := c.Receive(&l); {
	case err != nil:
		return nil, 0, err
	case l.Error != "":
		return nil, 0, errors.New(l.Error)
	case l.Count <= 0 || l.Count > filesMax:
		return nil, 0, fmt.Errorf("the snapshot has %d files, but must have 1 to %d", l.Count, filesMax)
	case l.Index < oldest:
		return nil, 0, fmt.Errorf("%w: it may end at entry %d, and the log starts after entry %d", errOldSnapshot, l.Index, oldest)
	}
	files = make([]file, l.Count)
	for i := range files {
		f := &files[i]
		if err := c.Receive(f); err != nil {
			return nil, 0, err
		}
		dir, name, _ := strings.Cut(f.Name, "/")
		if !slices.Contains(replica.StoreDirs, dir) || name == "" || name[0] == '.' || strings.ContainsAny(name, "/\\\x00") || f.Size < 0 {
			return nil, 0, fmt.Errorf("the snapshot lists the invalid file %q (%d bytes)", f.Name, f.Size)
		}
		total += f.Size
	}
	return files, total, nil
}

// prune creates the directories of a snapshot, and deletes the files that it does not list.
func prune(incoming string, files []file) error {
	listed := make(map[string]bool, len(files))
	for _, f := range files {
		listed[f.Name] = true
	}
	for _, dir := range replica.StoreDirs {
		if err := os.MkdirAll(filepath.Join(incoming, dir), 0o700); err != nil {
			return err
		}
		entries, err := os.ReadDir(filepath.Join(incoming, dir))
		for _, entry := range entries {
			if name := dir + "/" + entry.Name(); !listed[strings.TrimSuffix(name, partSuffix)] {
				err = errors.Join(err, os.RemoveAll(filepath.Join(incoming, name)))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// candidate returns the file in replica.Incoming that may hold all or the start of f, or nil.
func (m *Member) candidate(f file, path string) (string, os.FileInfo) {
	if info, err := os.Stat(path + partSuffix); err == nil && info.Size() <= f.Size {
		return path + partSuffix, info
	}
	if !strings.HasPrefix(f.Name, catalogueDir+"/") || strings.HasSuffix(f.Name, ".sst") { // the others change in place
		_ = os.Link(m.dir.join(f.Name), path) // fails if the old store lacks it, or it was fetched before
	}
	if info, err := os.Stat(path); err == nil && info.Size() == f.Size {
		return path, info
	}
	return "", nil
}

func (m *Member) fetchFile(ctx context.Context, c *peer.Conn, f file) error {
	path, hash := filepath.Join(m.dir.join(replica.Incoming), f.Name), sha256.New()
	r := request{Name: f.Name}
	have, info := m.candidate(f, path)
	if have == path {
		r.Sum = m.sums.get(f.Name, info)
	}
	if info != nil && r.Sum == nil && c.Busy(func() error { return hashFile(ctx, have, hash) }) == nil { // an unreadable one is fetched
		r.Sum = hash.Sum(nil)
	}
	if r.Sum != nil {
		r.Have = info.Size()
	}
	var o offer
	if err := c.Send(r); err != nil {
		return err
	}
	switch err := c.Receive(&o); {
	case err != nil:
		return err
	case o.Error != "":
		return errors.New(o.Error)
	case o.From == 0:
		hash.Reset()
		if err := errors.Join(os.RemoveAll(path), os.RemoveAll(path+partSuffix)); err != nil {
			return err
		}
	case o.From != r.Have:
		return fmt.Errorf("asked for the bytes from %d on, but was offered those from %d on", r.Have, o.From)
	}
	m.progress(func(p *peer.Progress) { p.Done += o.From })
	var err error
	if o.From > 0 && have == path {
		_, err = c.ReadFrame() // the sum, which the sender has found equal
		err = errors.Join(err, os.RemoveAll(path+partSuffix))
	} else {
		r.Sum, err = m.receiveFile(c, path, f.Size-o.From, hash)
	}
	if err != nil {
		return err
	}
	info, err = os.Stat(path)
	if err == nil {
		m.sums.put(f.Name, info, r.Sum)
	}
	return err
}

// receiveFile appends n bytes to the incomplete file, whose content hash has seen, and verifies and completes it.
func (m *Member) receiveFile(c *peer.Conn, path string, n int64, hash hash.Hash) (sum []byte, err error) {
	part, err := os.OpenFile(path+partSuffix, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	unsynced := 0
	_, err = io.CopyBuffer(writerFunc(func(chunk []byte) (int, error) {
		hash.Write(chunk)
		written, err := part.Write(chunk)
		m.progress(func(p *peer.Progress) { p.Done, p.Fetched = p.Done+int64(written), p.Fetched+int64(written) })
		unsynced += written
		if err == nil && unsynced >= syncInterval {
			unsynced, err = 0, part.Sync()
		}
		return written, err
	}), c.Reader(n), make([]byte, min(n+1, chunkMax)))
	if err != nil {
		return nil, err
	}
	want, err := c.ReadFrame()
	sum = hash.Sum(nil)
	if err != nil || !bytes.Equal(sum, want) {
		return nil, cmp.Or(err, errors.New("checksum mismatch")) // the next attempt replaces the file
	}
	if err := c.Busy(part.Sync); err != nil {
		return nil, err
	}
	return sum, os.Rename(part.Name(), path)
}

// syncInterval limits the unsynced bytes of a file, which would delay the syncs of a running replica.
const syncInterval = 16 << 20

func hashFile(ctx context.Context, path string, hash hash.Hash) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(writerFunc(func(chunk []byte) (int, error) {
		hash.Write(chunk)
		return len(chunk), ctx.Err()
	}), f)
	return errors.Join(err, f.Close())
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
