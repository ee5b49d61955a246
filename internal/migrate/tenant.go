package migrate

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

const (
	// exportWorkers is how many conversations are read at a time. It is low, because the server has live users, but
	// enough to overlap the syncs of their files.
	exportWorkers = 8
	// exportRoundsMax limits how often conversations are read again because one of their users was erased meanwhile.
	exportRoundsMax = 10
)

// ExportOptions configure the export of a tenant.
type ExportOptions struct {
	Dir      string
	URL, Key string
	Tenant   *uint32 // for a key for all tenants

	Progress func(phase string, done, total uint64) // required; never called concurrently
}

// exporter writes a tenant in the directory format. Decision 0124 has the reasons for its steps.
type exporter struct {
	api     *admin.Client
	out     outputDir
	scratch *export.Export // only for its tables
	run     string         // marks the checkpoints of this run

	mu            sync.Mutex // guards below, and calls of progress
	progress      func(phase string, done, total uint64)
	conversations int // that have a checkpoint of this run
}

// ExportTenant writes a tenant to a new directory, or completes an unfinished one.
func ExportTenant(ctx context.Context, o ExportOptions) (_ *ExportSummary, err error) {
	x := &exporter{api: newClient(o.URL, o.Key), out: outputDir(o.Dir), run: rand.Text(), progress: o.Progress}
	if o.Tenant != nil {
		x.api, err = x.api.ForTenant(*o.Tenant)
		if err != nil {
			return nil, err
		}
	}
	if err := x.checkAccess(ctx); err != nil {
		return nil, err
	}
	if err := x.out.begin(); err != nil {
		return nil, err
	}
	x.scratch, ctx, err = export.New(ctx, &export.Report{}, o.Progress)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, x.scratch.Close()) }()
	summary, err := x.export(ctx)
	if err := cmp.Or(err, x.scratch.Err()); err != nil {
		return nil, fmt.Errorf("the export stopped; run the command again to continue: %w", err)
	}
	return summary, x.out.end()
}

func (x *exporter) checkAccess(ctx context.Context) error {
	api := *x.api
	api.Attempts = 3
	_, err := api.ListAllConversations(ctx, admin.ListAllConversationsQuery{Limit: 1})
	if err == nil {
		_, err = api.ExportUsers(ctx, admin.ExportUsersQuery{Limit: 1})
	}
	if err != nil {
		return fmt.Errorf("%w; check --url, that the server is of release 0.7.0 or later, "+
			"and that the API key has the scopes read and conversations", err)
	}
	return nil
}

// export reads the users last, so that they include everyone whom a conversation names, unless that user was erased since.
func (x *exporter) export(ctx context.Context) (*ExportSummary, error) {
	if err := x.exportConversations(ctx); err != nil {
		return nil, err
	}
	for range exportRoundsMax {
		users, err := x.exportUsers(ctx)
		if err != nil {
			return nil, fmt.Errorf("read the users: %w", err)
		}
		repeated, err := x.repeatStale(ctx, users)
		if err != nil {
			return nil, err
		}
		if !repeated {
			return x.assemble(users)
		}
	}
	return nil, errors.New("users are erased faster than their conversations can be read again")
}

func (x *exporter) exportConversations(ctx context.Context) error {
	return inParallel(ctx, exportWorkers, func(ctx context.Context, start func(func() error)) error {
		for page, err := range x.api.ListAllConversationsPages(ctx, admin.ListAllConversationsQuery{Limit: listPageSize}) {
			if err != nil {
				return fmt.Errorf("list the conversations: %w", err)
			}
			for i := range page.Conversations {
				start(func() error { return x.resume(ctx, &page.Conversations[i]) })
			}
		}
		return nil
	})
}

// resume keeps what an earlier run has written of a conversation, if that is still current.
func (x *exporter) resume(ctx context.Context, listed *admin.Inspected) error {
	if !isID(listed.ID) {
		return fmt.Errorf("the server has listed the invalid conversation ID %.60q", listed.ID)
	}
	if earlier := x.out.checkpoint(listed.ID); earlier != nil && x.out.isCurrent(earlier, listed, time.Now()) {
		return x.save(earlier)
	}
	return x.exportConversation(ctx, listed.ID)
}

func (x *exporter) save(c *checkpoint) error {
	c.Run = x.run
	x.count(1)
	return x.out.save(c)
}

func (x *exporter) count(conversations int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.conversations += conversations
	x.progress("conversations", uint64(x.conversations), 0)
}

// repeatStale reads those conversations again that name a user who no longer exists.
func (x *exporter) repeatStale(ctx context.Context, users *exportedUsers) (repeated bool, err error) {
	err = inParallel(ctx, exportWorkers, func(ctx context.Context, start func(func() error)) error {
		for c, err := range x.out.checkpoints(x.run) {
			if err != nil {
				return err
			}
			if !users.hasAll(c.Accounts) {
				repeated = true
				x.count(-1)
				start(func() error { return x.exportConversation(ctx, c.ID) })
			}
		}
		return nil
	})
	return repeated, err
}

// assemble writes the files that describe the whole export, and removes what earlier runs have left.
func (x *exporter) assemble(users *exportedUsers) (*ExportSummary, error) {
	summary := &ExportSummary{Counts: export.Counts{export.Users: users.count}, LeftOut: map[string]int64{}}
	found, needsPlaceholder := 0, false
	err := x.out.writeLines(export.LeftOutFile, func(leftOut *json.Encoder) error {
		if err := summary.leaveOut(leftOut, "", users.leftOut); err != nil {
			return err
		}
		return x.out.writeLines(pendingConversations, func(lines *json.Encoder) error {
			for c, err := range x.out.checkpoints(x.run) {
				if err != nil {
					return err
				}
				found++
				needsPlaceholder = needsPlaceholder || c.NamesPlaceholder
				summary.Counts.Add(c.Counts, 1)
				if err := errors.Join(lines.Encode(c.Line), summary.leaveOut(leftOut, c.Line.ID, c.LeftOut)); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	if found != x.conversations {
		return nil, fmt.Errorf("%s has %d of the %d conversations that were read; another program may be writing to it",
			x.out, found, x.conversations)
	}
	if needsPlaceholder && !users.hasPlaceholder {
		summary.Counts[export.Users]++
		err = x.out.appendLine(usersFile, placeholder)
	}
	format := export.Format{Version: export.Version, Users: summary.Counts[export.Users], Conversations: found, Accounts: users.first}
	return summary, cmp.Or(err, x.out.removeStale(x.run), x.out.writeFormat(format))
}

func (d outputDir) writeFormat(format export.Format) error {
	return d.writeLines(export.FormatFile, func(out *json.Encoder) error { return out.Encode(format) })
}

func newLineEncoder(w *bufio.Writer) *json.Encoder {
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	return out
}
