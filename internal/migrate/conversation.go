package migrate

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// deferredMax is the length up to which a history is stored at its turn, while other conversations of its members wait.
const deferredMax = 1000

// conversation brings one conversation of the server in line with its plan.
type conversation struct {
	*loader
	state

	matcher    *importer.Matcher // only in the first pass
	page       admin.Messages    // the stored messages that were read last
	batch      []pending
	size       importer.BatchSize
	changes    []change
	changeSize importer.BatchSize
	changesCut int // by how much a request has fewer changes than changesMax
	pins       []pin
	extraPins  []int64 // pinned messages that the export does not pin
	firstForm  bool    // the current message is stored as 0.6.0 mapped it
	stoppedAt  string  // the place of the message or file that has failed
}

// state is the part of a conversation that waits on disk between the two passes.
type state struct {
	Plan  *export.Plan
	Left  export.Counts // records that the report does not account for yet
	Final *pending      // the last message, unless it is stored

	Deferred bool // the second pass stores all messages
	Noted    bool // the next run must compare it: the report lists more than missing files, or a message may be another run's
	Lacking  []lack

	// What the server has.
	ID        string
	Kind      string // in the terms of package export
	Policy    admin.Policy
	Settings  export.Settings // without those of Policy
	Frozen    bool
	Public    bool
	StaffOnly bool              // a room's followers cannot send
	Roles     map[string]string // of the current members
	Authors   map[string]bool   // users who are known to be accepted as authors without being members
	Earlier   int64             // the last sequence before this run
	Version   int64             // before this run
	After     int64             // this run knows every imported message up to this sequence
	Newest    int64             // sequence of the last message that this run has stored or passed

	Read      map[string]int64 // read watermarks
	ReadByAll int64
	Late      []export.Member // who join later, by HistoryFrom
	Readers   []export.Member // whose read position comes later, by ReadAt

	WithGaps, WithHidden []export.Member
	Blocks               map[string]bool             // whether a user of a direct conversation blocks the peer, once this run has set that
	Hide                 map[string][]admin.SeqRange // the stored messages that each member has deleted for themselves
}

// load is the first pass.
func (c *conversation) load(ctx context.Context) error {
	found, err := c.open(ctx)
	if err != nil {
		return err
	}
	c.Deferred = c.isNew(&found) && c.Plan.Plain && c.Plan.Length <= deferredMax && !c.Plan.HidesHistory()
	if c.Deferred {
		return c.prepare(ctx, &found, &history{})
	}
	return c.withHistory(ctx, &found, func(past *history) error {
		if err := c.prepare(ctx, &found, past); err != nil {
			return err
		}
		return c.restrictAfter(ctx, c.storeMessages(ctx, past))
	})
}

func (c *conversation) isNew(found *admin.Inspected) bool {
	return found.Last == 0 || (found.Last == 1 && c.Kind != export.Direct) // the first message records the creation
}

// prepare does what precedes the messages.
func (c *conversation) prepare(ctx context.Context, found *admin.Inspected, past *history) error {
	if err := c.setMembers(ctx, past, found.Followers); err != nil {
		return err
	}
	if err := c.describe(ctx, found); err != nil {
		return err
	}
	return c.storeOwnPicture(ctx, found)
}

// withHistory compares the plan with the server, and deletes messages before next can share them with a new member.
func (c *conversation) withHistory(ctx context.Context, found *admin.Inspected, next func(*history) error) (err error) {
	c.matcher, err = c.export.NewMatcher()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.matcher.Err(), c.matcher.Close()) }()
	past, err := c.compare(ctx, found)
	if err != nil {
		return err
	}
	if err := c.deleteMarked(ctx, past); affectsOne(err) {
		return cmp.Or(c.removeUnlisted(ctx), err)
	} else if err != nil {
		return err
	}
	return next(past)
}

// restrictAfter keeps a conversation that fails from staying without its bans and its freeze, and counts it as created.
func (c *conversation) restrictAfter(ctx context.Context, err error) error {
	if !affectsOne(err) {
		return err
	}
	if err := c.sendChanges(ctx); err != nil && !affectsOne(err) {
		return err
	}
	n := export.Counts{export.Conversations: 1}
	for _, m := range c.Plan.Members {
		if c.Roles[m.User] != "" {
			n[export.Members]++
		}
	}
	c.done(n)
	if err := c.restrict(ctx); err != nil {
		return err
	}
	c.done(export.Counts{export.Members: len(c.Plan.Banned)})
	return err
}

// finish is the second pass.
func (c *conversation) finish(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		c.storeDeferred, c.storeFinal, c.storePins, c.finishMembers, c.sendChanges, c.restrict, c.seal,
	} {
		if err := step(ctx); err != nil {
			return c.restrictAfter(ctx, err)
		}
	}
	c.done(export.Counts{export.Conversations: 1, export.Members: c.Plan.Counts[export.Members]})
	return nil
}

func (c *conversation) done(n export.Counts) {
	c.Left.Add(n, -1)
	c.report.Done(n)
	c.advance(n[export.Messages])
}

func (c *conversation) change(kind export.Kind, where, how string) {
	c.Noted = true
	c.report.Change(kind, where, how)
}

func (c *conversation) skip(n export.Counts, where, why string) {
	c.Noted = true
	c.Left.Add(n, -1)
	c.report.Skip(n, where, why)
	c.advance(n[export.Messages])
}

// failMessage lists a message that cannot be stored.
func (c *conversation) failMessage(n export.Counts, where, why string) {
	if !c.skipFailed {
		c.report.Fail()
		why = "failed: " + why + "; to continue without it, pass --skip-failed-messages"
	}
	c.skip(n, where, why)
}

// giveUp lists the rest of the conversation as skipped, unless the error must stop the whole run.
func (c *conversation) giveUp(err error) bool {
	if !affectsOne(err) {
		return false
	}
	c.report.Fail()
	where := cmp.Or(c.stoppedAt, c.Plan.Where)
	if c.Left == (export.Counts{}) {
		c.change(export.Conversations, where, "failed: "+err.Error())
	}
	c.skip(c.Left, where, "failed: "+err.Error())
	return true
}

// open finds or creates the conversation. One that exists keeps its kind.
func (c *conversation) open(ctx context.Context) (found admin.Inspected, err error) {
	create := c.Plan.Kind == export.Group
	if !create || c.Plan.SharesPair || c.Plan.Pair {
		found, err = c.findExternal(ctx)
		create = err == nil && found.ID == ""
	}
	mayBeDirect := c.Plan.SharesPair || (c.Plan.Pair && c.Plan.Kind == export.Group)
	if create && mayBeDirect && len(c.Plan.Members) == 2 && !c.Plan.HadOthers {
		if err := c.chooseKind(ctx); err != nil {
			return found, err
		}
	}
	if create {
		if err := c.checkRenamed(ctx); err != nil {
			return found, err
		}
		found, err = c.api.CreateConversationAs(ctx, c.creation())
	}
	if failure(err).Code == "already_exists" {
		found, err = c.api.InspectConversation(ctx, "external:"+c.Plan.ID)
	}
	c.adopt(&found)
	switch {
	case found.Encrypted && (c.Plan.Settings == nil || !c.Plan.Settings.Encrypted):
		err = conversationError("the conversation is end-to-end encrypted, so it accepts no imports")
	case c.Kind == export.Room && (c.Plan.HidesHistory() || c.Plan.HasGaps()):
		err = conversationError("the conversation is stored as a room, which cannot hide history from a member")
	case c.Kind == export.Group && c.Plan.Kind == export.Room && len(c.Plan.Members) <= export.GroupMax:
		c.change(export.Conversations, c.Plan.Where, "stays a group, as an earlier run has stored it: to get a room, delete it in Parley")
	}
	return found, err
}

// adopt records what the server has.
func (c *conversation) adopt(found *admin.Inspected) {
	c.Earlier, c.Version = found.Last, found.Version
	controls := cmp.Or(found.Controls, &admin.Controls{})
	c.ID, c.Kind, c.After, c.Policy, c.Frozen = found.ID, found.Kind, found.Last, *cmp.Or(found.Policy, &admin.Policy{}), controls.Frozen
	if found.Kind == "channel" {
		c.Public = controls.Public
		c.Kind, c.StaffOnly = export.Room, controls.Permissions == nil || controls.Permissions.Send != "member"
	}
	c.Roles, c.Read, c.Authors = map[string]string{}, map[string]int64{}, map[string]bool{}
	for _, m := range found.Members {
		if m.User != "" && m.Role != "none" {
			c.Roles[m.User], c.Read[m.User] = m.Role, m.Read
		}
	}
	c.Settings, c.Blocks, c.Hide = settingsOf(found), map[string]bool{}, map[string][]admin.SeqRange{}
	c.WithGaps = slices.DeleteFunc(slices.Clone(c.Plan.Members), func(m export.Member) bool { return len(m.Gaps) == 0 })
	c.WithHidden = slices.DeleteFunc(slices.Clone(c.Plan.Members), func(m export.Member) bool { return len(m.Hidden) == 0 })
}

func (c *conversation) creation() admin.CreateConversationAsRequest {
	p := c.Plan
	r := admin.CreateConversationAsRequest{Kind: p.Kind, ExternalID: p.ID, Title: p.Title, Metadata: objectOf(p.Metadata)}
	switch p.Kind {
	case export.Direct:
		r.ExternalID, r.As, r.Peer = "", p.Members[0].User, p.Members[1].User
	case export.Room:
		r.Kind, r.Controls = "channel", &admin.NewControls{
			Public:      new(p.Public && len(p.Banned) == 0), // otherwise after the bans
			Permissions: &admin.NewControlsPermissions{Send: "member", Attach: "member", Edit: "member", Delete: "member"},
		}
	default:
		r.OpenHistory = p.OpensHistory(false)
		for _, m := range p.Members {
			if !m.IsLimited() {
				r.Members = append(r.Members, m.User)
			}
		}
		r.Members = append(r.Members, p.Former...) // setMembers removes them
		if len(r.Members) > export.GroupMax {
			r.Members = nil
		}
	}
	return r
}

// describe updates the settings that do not restrict the import.
func (c *conversation) describe(ctx context.Context, found *admin.Inspected) error {
	if err := c.setPublic(ctx, c.Public && c.Plan.Public); err != nil {
		return err
	}
	if change, differs := c.description(found); differs {
		return c.update(ctx, change)
	}
	return nil
}

func (c *conversation) description(found *admin.Inspected) (change admin.UpdateConversationRequest, differs bool) {
	p := c.Plan
	if p.Kind != export.Direct { // it may be stored as a group, which keeps these
		change.Title = ifChanged(found.Title, cmp.Or(p.Title, found.Title))
		change.Description, change.Picture = ifChanged(found.Description, p.Description), ifChanged(found.Picture, p.Picture)
	}
	if p.PictureFile != nil { // storeOwnPicture sets it
		change.Picture = nil
	}
	if metadata := objectOf(p.Metadata); !reflect.DeepEqual(metadata, found.Metadata) {
		change.Metadata = metadata
	}
	return change, !reflect.ValueOf(change).IsZero()
}

func (c *conversation) update(ctx context.Context, change admin.UpdateConversationRequest) error {
	return retry(ctx, attemptsMax, func() error { return c.api.UpdateConversation(ctx, c.ID, change) })
}

// setPolicy changes a field of c.Policy, in a group.
func (c *conversation) setPolicy(ctx context.Context, field *bool, on bool) error {
	if c.Kind != export.Group || *field == on {
		return nil
	}
	*field = on
	return c.update(ctx, admin.UpdateConversationRequest{Policy: &c.Policy})
}

func (c *conversation) setPublic(ctx context.Context, on bool) error {
	if c.Kind != export.Room || c.Public == on {
		return nil
	}
	c.Public = on
	return c.api.SetControls(ctx, c.ID, admin.SetControlsRequest{Public: &on})
}

func (c *conversation) setFrozen(ctx context.Context, on bool) error {
	if c.Frozen == on {
		return nil
	}
	c.Frozen = on
	return c.api.SetControls(ctx, c.ID, admin.SetControlsRequest{Frozen: &on})
}

func (c *conversation) setAdminsSend(ctx context.Context, on bool) error {
	if c.Kind != export.Room || c.StaffOnly == on || c.Plan.Settings != nil { // a room's settings have the permission
		return c.setPolicy(ctx, &c.Policy.AdminsSend, on)
	}
	c.StaffOnly = on
	least := "member"
	if on {
		least = "admin"
	}
	return c.api.SetControls(ctx, c.ID, admin.SetControlsRequest{Permissions: &admin.SetControlsRequestPermissions{Send: least}})
}

// restrict comes last, because these settings also refuse what the backend does in a member's name.
// If the server refuses one, it still gets the others, but a room does not become public, because a ban may be missing.
func (c *conversation) restrict(ctx context.Context) error {
	var refusal error
	for _, step := range []func(context.Context) error{
		c.setBans, c.storeHidden, c.setSilences, c.storeSettings,
		func(ctx context.Context) error {
			return c.setPublic(ctx, c.Plan.Public && (c.Public || refusal == nil))
		},
		func(ctx context.Context) error { return c.setAdminsSend(ctx, c.Plan.AdminsSend) },
		func(ctx context.Context) error { return c.setFrozen(ctx, c.Plan.Frozen) },
	} {
		err := step(ctx)
		if err != nil && !affectsOne(err) {
			return err
		}
		refusal = cmp.Or(refusal, err)
	}
	return refusal
}
