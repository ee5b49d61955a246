package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/sample"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// checkLog checks what a restore reads besides the backups and a cluster's log.
func (v *verification) checkLog(ctx context.Context, share float64) error {
	if v.latest == nil {
		return nil
	}
	var corrupt map[string]bool
	log, attachments, err := v.listShipped(ctx)
	if err == nil {
		v.report.Objects += len(log) + len(attachments)
		corrupt, err = v.readShipped(ctx, slices.Concat(sample.Draw(log, share), sample.Draw(attachments, share)))
	}
	if err == nil && !v.latest.shipsLog() {
		err = v.checkGap(ctx, v.latest, corrupt)
	}
	if err == nil {
		_, err = erasuresOf(ctx, v.store)
	}
	if isDamaged(err) || errors.Is(err, parley.ErrBadID) { // a name
		v.report.Flaws = append(v.report.Flaws, err.Error())
		return nil
	}
	return err
}

// listShipped returns the pieces that follow any backup, and the attachments that were shipped as pieces without records.
func (v *verification) listShipped(ctx context.Context) (log, attachments []piece, err error) {
	for incarnation, record := range v.oldest {
		all, err := pieces(ctx, v.store, incarnation)
		if err != nil {
			return nil, nil, err
		}
		log = append(log, slices.DeleteFunc(valid(all), func(p piece) bool { return uint64(p.end()) <= record+1 })...)
	}
	for info, err := range v.store.List(ctx, files) {
		if err != nil {
			return nil, nil, err
		}
		if path.Ext(info.Name) == "" || isRecord(info.Name) { // others are stray files
			attachments = append(attachments, piece{name: info.Name, size: info.Size})
		}
	}
	return log, attachments, nil
}

func (v *verification) readShipped(ctx context.Context, shipped []piece) (corrupt map[string]bool, err error) {
	faults := make([]error, len(shipped))
	err = each(ctx, len(shipped), func(ctx context.Context, i int) error {
		if err := v.decode(ctx, &shipped[i]); isDamaged(err) || errors.Is(err, encrypted.ErrKey) {
			faults[i] = err
		} else if !errors.Is(err, object.ErrNotFound) { // otherwise it was pruned
			return err
		}
		return nil
	})
	corrupt = make(map[string]bool)
	for i, p := range shipped {
		v.report.Read, v.report.Bytes = v.report.Read+1, v.report.Bytes+p.size
		if faults[i] != nil {
			corrupt[p.name] = true
			v.report.Flaws = append(v.report.Flaws, "shipped log: "+faults[i].Error())
		}
	}
	return corrupt, err
}

func (v *verification) decode(ctx context.Context, p *piece) error {
	if p.count == 0 {
		body, err := v.store.Get(ctx, p.name, 0, -1)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, body) // the store checks it at its end
		return errors.Join(err, body.Close())
	}
	records, err := p.read(ctx, v.store, 0)
	for i := range records {
		if _, err := engine.ParseRecord(records[i].Body); err != nil {
			return fmt.Errorf("%w: %s: %w", ErrDamaged, p.name, err)
		}
	}
	return err
}

// checkGap reports where a restore of a backup would stop before the end of the log.
func (v *verification) checkGap(ctx context.Context, b *Backup, corrupt map[string]bool) (err error) {
	var all []piece
	if b.Member == "" {
		all, err = pieces(ctx, v.store, b.Incarnation)
	}
	line, whole := inLine(all, wal.LSN(b.Record)+1)
	if i := slices.IndexFunc(line, func(p piece) bool { return corrupt[p.name] }); i >= 0 {
		line, whole = line[:i], false
	}
	if whole && err == nil {
		whole, err = (&relog{r: &restore{store: v.store}, to: math.MaxInt64}).isAll(ctx, b)
	}
	if whole || err != nil {
		return err
	}
	gap := &GapError{b.Newest}
	if len(line) > 0 {
		gap.Until = time.UnixMicro(line[len(line)-1].newest).UTC()
	}
	v.flawAfter(b, gap)
	return nil
}

func (v *verification) flawAfter(b *Backup, err error) {
	v.report.Flaws = append(v.report.Flaws, fmt.Sprintf("after backup %s: %v; make a new backup", b.ID, err))
}
