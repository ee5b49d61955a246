package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/parleychat/parley/tiering/object"
)

// copiesAtOnce is how many objects copyObjects has in flight.
const copiesAtOnce = 4

// copyObjects copies the objects that the store to lacks, through temporary files in a
// directory. It does nothing if from is nil.
func copyObjects(ctx context.Context, from, to object.Store, scratch string, progress func(done, total int64)) error {
	if from == nil {
		return nil
	}
	if to == nil {
		return errors.New("copy objects: there is no store to copy them to")
	}
	var done, total int64
	for info, err := range from.List(ctx, "") {
		if err != nil {
			return fmt.Errorf("list the objects to copy: %w", err)
		}
		total += info.Size
	}
	copies, running := errgroup.WithContext(ctx)
	copies.SetLimit(copiesAtOnce)
	var mu sync.Mutex // guards done
	for info, err := range from.List(running, "") {
		err = cmp.Or(err, running.Err())
		if err != nil {
			return cmp.Or(copies.Wait(), err)
		}
		copies.Go(func() error {
			if err := copyObject(running, from, to, scratch, info); err != nil {
				return fmt.Errorf("copy object %s: %w", info.Name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			done += info.Size
			progress(done, total)
			return nil
		})
	}
	return cmp.Or(copies.Wait(), context.Cause(ctx)) // a canceled listing can be incomplete
}

func copyObject(ctx context.Context, from, to object.Store, scratch string, info object.Info) (err error) {
	if there, err := to.Stat(ctx, info.Name); err == nil && there.Size == info.Size {
		return nil // a put is atomic
	}
	f, err := os.CreateTemp(scratch, "copy-*.tmp")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := os.Remove(f.Name()); err != nil { // so that a crash leaves nothing
		return err
	}
	body, err := from.Get(ctx, info.Name, 0, -1)
	if err != nil {
		return err
	}
	size, err := io.Copy(f, body) // to its end, where the store checks it
	if err := errors.Join(err, body.Close()); err != nil {
		return err
	}
	_, err = to.Put(ctx, info.Name, f, size, object.PutOptions{})
	return err
}
