package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/tiering/object"
)

const (
	// schedule precedes the notes of package unattended.
	schedule = "schedule/"

	// onlyKey, with the ID of a key, is an empty object that says that no other key is needed.
	onlyKey = "encryption/only/"

	// keySettles is how long after a change of the key an upload with the earlier one may still arrive.
	keySettles = time.Hour
)

// checkKeyUnchanged keeps a backup from having objects with two keys.
func (r *run) checkKeyUnchanged(ctx context.Context) error {
	state, err := encrypted.Of(r.store).State(ctx)
	if err == nil && state.Key != r.backup.Key {
		err = errors.New("the location's key has changed during the backup; make another")
	}
	return err
}

// checkEncrypted deletes a file that another node has uploaded without the backup's key.
func (r *run) checkEncrypted(ctx context.Context, f *File) error {
	if r.backup.Key == "" || f.Size == 0 {
		return nil
	}
	key, err := encrypted.Of(r.store).KeyOf(ctx, f.object())
	if err != nil || key == r.backup.Key {
		return err
	}
	return errors.Join(fmt.Errorf("the shard's leader does not encrypt with key %s; upgrade all nodes, and give them the same "+
		"--backup-key-file", r.backup.Key), r.store.Delete(ctx, f.object()))
}

// hasCurrent reports whether a location has an object with a file of a size, under the key that is in use.
func hasCurrent(ctx context.Context, s *encrypted.Store, name string, size int64) (bool, error) {
	there, err := s.Stat(ctx, name)
	if err != nil {
		return false, err
	}
	current, err := s.Current(ctx)
	if fits := there.Size == s.StoredSize(current, size); err != nil || !fits || current == "" {
		return fits, err
	}
	key, err := s.KeyOf(ctx, name)
	return key == current, err
}

// checkKeys fails unless every manifest can be decrypted, including those that are to be deleted.
func (p *pruning) checkKeys(ctx context.Context) (encrypted.State, error) {
	s := encrypted.Of(p.store)
	state, err := s.State(ctx)
	if err != nil {
		return state, err
	}
	for _, prefix := range []string{backups, partials} {
		for info, err := range s.List(ctx, prefix) {
			if err != nil {
				return state, err
			}
			r, err := s.Get(ctx, info.Name, 0, -1)
			if err == nil {
				err = r.Close()
			}
			if errors.Is(err, encrypted.ErrKey) {
				return state, fmt.Errorf("nothing was deleted: %w; if the key is lost, delete that object at the location", err)
			} else if err != nil && !isGone(err) {
				return state, err
			}
		}
	}
	return state, nil
}

// retireKeys leaves no object that is unencrypted or has an earlier key, once no backup has. It reads the start of every
// object, so it records when it is done.
func (p *pruning) retireKeys(ctx context.Context, state encrypted.State) error {
	if state.Key == "" || len(p.kept) == 0 || slices.ContainsFunc(p.kept, func(b *Backup) bool { return b.Key != state.Key }) {
		return nil
	}
	if _, err := p.store.Stat(ctx, onlyKey+state.Key); !errors.Is(err, object.ErrNotFound) {
		return err
	}
	settled := p.o.Now().Sub(state.Since) > keySettles
	for _, prefix := range []string{partials, data, logs, shardlog.Prefix, files, schedule} {
		outdated, err := p.outdated(ctx, prefix, state)
		if err != nil {
			return err
		}
		for _, info := range outdated {
			if err := p.retire(ctx, info, state); err != nil && !errors.Is(err, object.ErrNotFound) {
				return err
			}
		}
	}
	if p.o.DryRun || !settled {
		return nil
	}
	_, err := p.store.Put(ctx, onlyKey+state.Key, bytes.NewReader(nil), 0, object.PutOptions{})
	return err
}

// retire deletes or rewrites an object that was outdated when it was listed.
func (p *pruning) retire(ctx context.Context, info object.Info, state encrypted.State) error {
	if strings.HasPrefix(info.Name, files) { // it may have been shipped again since
		key, err := encrypted.Of(p.store).KeyOf(ctx, info.Name)
		if err != nil || !isRetired(key, state) {
			return err
		}
		latest, err := p.store.Stat(ctx, info.Name)
		if err != nil {
			return err
		}
		info.Time = latest.Time
	}
	switch {
	case !p.stillNeeds(info):
		return p.drop(ctx, info)
	case p.o.DryRun:
		return nil
	}
	return encrypted.Of(p.store).Rewrite(ctx, info.Name)
}

// isRetired reports whether a key is an earlier one of a location, or none.
func isRetired(key string, state encrypted.State) bool {
	return key != state.Key && (key == "" || slices.Contains(state.Earlier, key))
}

// outdated lists the objects below a prefix that are unencrypted or have an earlier key. A later key may be in use by now.
func (p *pruning) outdated(ctx context.Context, prefix string, state encrypted.State) (all []object.Info, err error) {
	for info, err := range p.store.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		if info.Size > 0 && !p.decided[info.Name] {
			all = append(all, info)
		}
	}
	err = each(ctx, len(all), func(ctx context.Context, i int) error {
		key, err := encrypted.Of(p.store).KeyOf(ctx, all[i].Name)
		if err != nil || !isRetired(key, state) {
			all[i].Name = ""
		}
		if isGone(err) {
			return nil
		}
		return err
	})
	return slices.DeleteFunc(all, func(info object.Info) bool { return info.Name == "" }), err
}

// stillNeeds reports whether an outdated object is of use beside the backups that stay.
func (p *pruning) stillNeeds(info object.Info) bool {
	return slices.ContainsFunc(p.kept, func(b *Backup) bool {
		switch {
		case strings.HasPrefix(info.Name, logOf(b.Incarnation)):
			l, err := parsePiece(info)
			return err != nil || uint64(l.end()) > b.Record+1
		case strings.HasPrefix(info.Name, shardlog.Prefix):
			l, bases := b.shardLog(p.store)
			return l.Needs(info.Name, bases)
		case strings.HasPrefix(info.Name, files):
			return b.Time.Sub(info.Time) < keySettles
		}
		return strings.HasPrefix(info.Name, schedule)
	})
}
