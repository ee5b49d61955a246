package member

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// sender sends one snapshot.
type sender struct {
	host    *Host
	sums    *sums
	ownRate func() int64 // of this snapshot alone; 0 for no limit
	limiter rate.Limiter
}

const (
	chunkMax = 256 << 10

	// burstsPerSecond divides a rate into the most bytes that are sent at once.
	burstsPerSecond = 16

	// checkpointMax limits the wait for a checkpoint, which needs a majority.
	checkpointMax = time.Minute

	// compareFactor is how much faster than the rate a file is read only to compare it.
	compareFactor = 8
)

// limit returns the lower of the snapshot's rate and the node's.
func (s *sender) limit() int64 {
	if own := s.ownRate(); own > 0 {
		return min(own, s.host.opts.SnapshotRate)
	}
	return s.host.opts.SnapshotRate
}

// copy passes n bytes of a file to use, at a multiple of the rate.
func (s *sender) copy(ctx context.Context, f io.Reader, n int64, factor int, use func([]byte) error) error {
	buffer := make([]byte, min(chunkMax, n))
	for n > 0 {
		limit := s.limit() // it can change
		burst := limit/burstsPerSecond + 1
		s.limiter.SetLimit(rate.Limit(limit))
		s.limiter.SetBurst(int(burst))
		chunk := buffer[:min(n, int64(len(buffer)), burst)]
		n -= int64(len(chunk))
		if _, err := io.ReadFull(f, chunk); err != nil {
			return err
		}
		cost := len(chunk) / factor
		if err := cmp.Or(s.limiter.WaitN(ctx, cost), s.host.limiter.WaitN(ctx, cost), use(chunk)); err != nil {
			return err
		}
	}
	return nil
}

// sendSnapshot makes a snapshot, which exists as long as the connection.
func (h *Host) sendSnapshot(ctx context.Context, of shard.ID, to replica.ID, ownRate func() int64, c *peer.Conn) error {
	m := h.Member(of)
	s := m.session()
	if s != nil {
		defer m.sending.Add(-1)
	}
	if s == nil || m.sending.Add(1) > replica.MembersMax {
		return c.Send(listing{Error: h.address + " cannot send a snapshot now"})
	}
	sender := &sender{host: h, sums: &m.sentSums, ownRate: ownRate}
	e, dir := s.store.Engine(), filepath.Join(m.dir.join(outgoingDir), rand.Text())
	defer func() {
		if err := os.RemoveAll(dir); err != nil {
			m.logger.Warn("cannot delete a snapshot", "err", err)
		}
	}()
	index := engine.ReplicaOf(e).Cut().Index // read first, because a later cut may be newer than the snapshot
	var files []file
	if err := c.Busy(func() (err error) { files, err = makeSnapshot(ctx, e, dir); return err }); err != nil {
		return errors.Join(err, c.Send(listing{Error: m.host.address + ": " + err.Error()}))
	}
	m.logger.Info("sending a snapshot", "to", to, "files", len(files))
	sender.sums.keep(files)
	err := c.Send(listing{Count: len(files), Index: index})
	for _, f := range files {
		if err == nil {
			err = c.Send(f)
		}
	}
	for err == nil {
		var r request
		err = c.Receive(&r)
		if err != nil {
			break
		}
		i := slices.IndexFunc(files, func(f file) bool { return f.Name == r.Name })
		if i < 0 || r.Have < 0 || r.Have > files[i].Size {
			return c.Send(offer{Error: fmt.Sprintf("the snapshot has no file %q of at least %d bytes", r.Name, r.Have)})
		}
		files = files[i:] // requests come in order
		err = sender.sendFile(ctx, c, dir, r, func() error { return engine.ReplicaOf(e).CheckFile(ctx, dir, r.Name) })
	}
	return err
}

func makeSnapshot(ctx context.Context, e *engine.Engine, dir string) (files []file, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkpointMax)
	defer cancel()
	if _, err := e.Snapshot(ctx, dir); err != nil {
		return nil, err
	}
	for _, sub := range replica.StoreDirs {
		entries, err := os.ReadDir(filepath.Join(dir, sub))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		for _, entry := range entries {
			info, err := entry.Info()
			if err != nil {
				return nil, err
			}
			files = append(files, file{sub + "/" + entry.Name(), info.Size()})
		}
	}
	return files, nil
}

// sendFile answers a request. It calls check before it sends any of the file.
func (s *sender) sendFile(ctx context.Context, c *peer.Conn, dir string, r request, check func() error) (err error) {
	f, err := os.Open(filepath.Join(dir, r.Name))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if known := s.sums.get(r.Name, info); known != nil && r.Have == info.Size() && bytes.Equal(known, r.Sum) {
		return cmp.Or(c.Send(offer{From: r.Have}), c.WriteFrame(known))
	}
	hash := sha256.New()
	add := func(chunk []byte) error { _, err := hash.Write(chunk); return err }
	err = c.Busy(func() error {
		if err := check(); err != nil {
			return err
		}
		if err := s.copy(ctx, f, r.Have, compareFactor, add); err != nil || bytes.Equal(hash.Sum(nil), r.Sum) {
			return err
		}
		hash.Reset()
		r.Have, err = f.Seek(0, io.SeekStart)
		return err
	})
	if err != nil {
		return errors.Join(err, c.Send(offer{Error: err.Error()}))
	}
	if err := c.Send(offer{From: r.Have}); err != nil {
		return err
	}
	if err := s.copy(ctx, f, info.Size()-r.Have, 1, func(chunk []byte) error { return cmp.Or(add(chunk), c.WriteFrame(chunk)) }); err != nil {
		return err
	}
	s.sums.put(r.Name, info, hash.Sum(nil))
	return c.WriteFrame(hash.Sum(nil))
}
