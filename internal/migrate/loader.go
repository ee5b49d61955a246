package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// workers is how many conversations load concurrently, so that they share the server's disk writes.
const workers = 32

// loader stores a prepared export.
type loader struct {
	export  *export.Export
	report  *export.Report
	api     *admin.Client
	files   *fileSource
	uploads chan struct{} // a semaphore

	orphans  export.Table[orphan] // by time
	listing  listing
	progress *progress

	skipFailed     bool // a message that cannot be stored is no failure
	ignoreErasures bool

	exposed sync.Once // the warning about hidden messages that stay readable

	mu            sync.Mutex
	loaded, total uint64 // messages
}

func newLoader(e *export.Export, files *fileSource, url, key string) *loader {
	return &loader{export: e, report: e.Report, api: newClient(url, key), files: files, uploads: make(chan struct{}, uploadsMax)}
}

// checkTenant refuses an export that would duplicate the tenant's own data, or undo an erasure.
func (l *loader) checkTenant(ctx context.Context) error {
	if len(l.export.Accounts) > 0 {
		page, err := l.api.ExportUsers(ctx, admin.ExportUsersQuery{Limit: listPageSize})
		if err != nil {
			return fmt.Errorf("read the users: %w", err)
		}
		if slices.ContainsFunc(page.Users, func(u admin.ExportedUser) bool { return slices.Contains(l.export.Accounts, u.Account) }) {
			return errors.New("this is the tenant that the export came from, and would get its conversations twice; " +
				"pass the --url and the API key of another server or tenant")
		}
	}
	if err := l.list(ctx); err != nil {
		return fmt.Errorf("list conversations: %w", err)
	}
	return l.checkErasures(ctx)
}

// run makes two passes. Lists are ordered by when the server stored a conversation's last message,
// so the first pass holds that message back, or a whole short history, and the second goes by its time.
func (l *loader) run(ctx context.Context) error {
	if err := l.findOrphans(ctx); err != nil {
		return fmt.Errorf("look up the unused subjects of the user map: %w", err)
	}
	if err := l.storeUsers(ctx); err != nil {
		return fmt.Errorf("create users: %w", err)
	}
	if err := l.storePictures(ctx); err != nil {
		return fmt.Errorf("copy pictures: %w", err)
	}
	if err := l.restrictUsers(ctx); err != nil {
		return fmt.Errorf("store suspensions and privacy settings: %w", err)
	}
	l.total = uint64(l.report.Total[export.Messages] - l.report.Skipped[export.Messages])
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running sync.WaitGroup
	slots := make(chan struct{}, workers)
	start := func(c *conversation, step func() error) {
		slots <- struct{}{}
		running.Go(func() {
			if err := step(); err != nil && !c.giveUp(err) {
				stop(fmt.Errorf("conversation %q: %w", c.Plan.ID, err))
			}
			<-slots
		})
	}

	for p := range l.export.Deleted.All(nil) {
		c := &conversation{loader: l, state: state{Plan: p}}
		start(c, func() error { return c.retire(ctx) })
	}
	running.Wait()

	unfinished := export.NewTable[state](l.export)
	for p := range l.export.Plans.All(nil) {
		if ctx.Err() != nil {
			break
		}
		c := &conversation{loader: l, state: state{Plan: p, Left: p.Counts}}
		start(c, func() error {
			if skipped, err := c.skipUnchanged(ctx); skipped || err != nil {
				return err
			}
			err := c.load(ctx)
			if err == nil {
				unfinished.Set(export.Key{}.Time(p.LastAt).Text(p.ID), &c.state)
			}
			return err
		})
	}
	running.Wait()

	var order turns
	finished, total := uint64(0), uint64(l.report.Total[export.Conversations]-l.report.Skipped[export.Conversations])
	l.total = 0
	for s := range unfinished.All(nil) {
		if ctx.Err() != nil {
			break
		}
		c, turn := &conversation{loader: l, state: *s}, order.next(s.Plan.Members)
		start(c, func() error {
			turn.wait(ctx)
			err := c.finish(ctx)
			if err == nil || affectsOne(err) { // otherwise the context ends
				close(turn.done)
			}
			if err != nil {
				return err
			}
			return c.remember(ctx)
		})
		finished++
		l.export.Progress("ordering", finished, total)
	}
	running.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if err := l.storeBlocks(ctx); err != nil {
		return fmt.Errorf("store blocks: %w", err)
	}
	return nil
}

// advance shows the progress of the first pass.
func (l *loader) advance(messages int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loaded += uint64(messages)
	if l.total > 0 {
		l.export.Progress("storing", l.loaded, l.total)
	}
}

func (l *loader) storeUsers(ctx context.Context) error {
	var batch []admin.NewUser
	var size importer.BatchSize
	flush := func() (err error) {
		if len(batch) > 0 {
			err = l.api.ImportUsers(ctx, admin.ImportUsersRequest{Users: batch})
		}
		l.report.Done(export.Counts{export.Users: len(batch)})
		l.export.Progress("users", uint64(l.report.Migrated[export.Users]), uint64(l.report.Total[export.Users]))
		batch, size = nil, importer.BatchSize{}
		return err
	}
	for u := range l.export.Users.All(nil) {
		if u.PictureFile != nil {
			u.Picture = ""
		}
		user := admin.NewUser{
			User: u.Subject, Name: ifChanged("", u.Name), Picture: ifChanged("", u.Picture),
			Metadata: objectOf(u.Metadata), Service: ifChanged(false, u.Service),
		}
		text, err := export.Marshal(user)
		if err == nil && !size.Add(text, false) {
			err = flush()
			size.Add(text, false)
		}
		if err != nil {
			return err
		}
		batch = append(batch, user)
	}
	return flush()
}

// conversationError stops one conversation, and not the run.
type conversationError string

// Error implements error.
func (e conversationError) Error() string { return string(e) }

func affectsOne(err error) bool {
	_, own := errors.AsType[conversationError](err)
	return own || refused(err)
}
