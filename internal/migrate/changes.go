package migrate

import (
	"context"
	"net/http"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// changesMax is the server's limit for one request.
const changesMax = 200

// change is an edit, a reaction or a read mark that waits for its batch.
type change struct {
	admin.ImportedChange
	where string
}

func (c *conversation) queue(ctx context.Context, where string, x admin.ImportedChange) error {
	text, err := export.Marshal(&x)
	if err == nil && (!c.changeSize.Add(text, false) || len(c.changes) == changesMax) {
		err = c.sendChanges(ctx)
		c.changeSize.Add(text, false)
	}
	c.changes = append(c.changes, change{x, where})
	return err
}

// sendChanges halves its requests after a failure, because on a slow disk a long one exceeds the server's time limit each time.
func (c *conversation) sendChanges(ctx context.Context) error {
	batch := c.changes
	c.changes, c.changeSize = nil, importer.BatchSize{}
	for len(batch) > 0 {
		n := 0
		err := retry(ctx, attemptsMax, func() error {
			n = min(len(batch), changesMax-c.changesCut)
			err := c.sendOnce(ctx, batch[:n])
			if e := failure(err); e.Temporary() && e.Status != http.StatusTooManyRequests {
				c.changesCut = changesMax - max(n/2, 1)
			}
			return err
		})
		if err != nil {
			return err
		}
		batch, c.changesCut = batch[n:], max(c.changesCut-1, 0)
	}
	return nil
}

func (c *conversation) sendOnce(ctx context.Context, batch []change) error {
	var request admin.ImportChangesRequest
	for _, x := range batch {
		request.Changes = append(request.Changes, x.ImportedChange)
	}
	api := *c.api
	api.Attempts = 1
	response, err := api.ImportChanges(ctx, c.ID, request)
	refusals := map[int]error{}
	for _, r := range response.Refused {
		refusals[int(r.Index)] = &admin.Error{Code: r.Problem.Name, Detail: r.Problem.Detail, Status: int(r.Problem.Status)}
	}
	for i := 0; i < len(batch) && err == nil; i++ {
		err = c.settle(&batch[i], refusals[i])
	}
	return err
}

// settle reports the outcome of a change, and returns an error that is no refusal.
func (c *conversation) settle(x *change, err error) error {
	if err != nil && !refused(err) {
		return err
	}
	where := x.where + ": " + c.place(x.Seq)
	foreign := failure(err).Code == "already_exists"
	switch {
	case x.Type == "read" && err != nil:
		c.changeMember(x.User, "read position not set: "+err.Error())
	case x.Type == "read":
	case x.Type == "reaction" && x.Emoji != "":
		return c.account(export.Counts{export.Reactions: 1}, x.where, err)
	case x.Type == "reaction" && err == nil:
		c.change(export.Reactions, where, "removed in the source: now removed in Parley")
	case x.Type == "reaction" && foreign:
		c.change(export.Reactions, where, extraReaction)
	case x.Type == "reaction":
		c.change(export.Reactions, where, "removed in the source, but the server has refused that: "+err.Error())
	default:
		c.settleEdit(x, where, err)
	}
	return nil
}

func (c *conversation) settleEdit(x *change, where string, err error) {
	onlyMark := x.Text == nil && x.Data == nil
	switch foreign := failure(err).Code == "already_exists"; {
	case onlyMark && err == nil:
	case onlyMark:
		c.change(export.Messages, where, "not marked as edited: "+err.Error())
	case err == nil:
		c.change(export.Messages, where, "edited since an earlier run: now edited in Parley")
	case foreign:
		c.change(export.Messages, where, "differs from the source, but was edited in Parley: Parley keeps its version")
	default:
		c.failChange(where, "edited in the source, but the server has refused the edit: "+err.Error())
	}
}

// failChange lists a stored message that keeps content which the source no longer has.
func (c *conversation) failChange(where, why string) {
	if !c.skipFailed {
		c.report.Fail()
		why = "failed: " + why + "; to continue without that, pass --skip-failed-messages"
	}
	c.change(export.Messages, where, why)
}
