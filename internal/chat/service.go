package chat

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/base/ratelimit"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// Options tune a service. The zero value is ready for production.
type Options struct {
	// Engine tunes the engine below. Applied and Completed belong to the service,
	// which draws ids and streams from Random.
	Engine engine.Options

	// BodyMax bounds a message's body in bytes. It is proposed to the log and
	// holds from there on. Default 60 KiB.
	BodyMax int

	// GroupMax bounds the members of a group. Proposed like BodyMax. Default
	// 500, at most 10,000.
	GroupMax int

	// FanoutMax is how many members a conversation may have before a message no
	// longer moves anything for each of them. Proposed like BodyMax. Default
	// 50.
	FanoutMax int

	// EditWindow and DeleteWindow are for how long an author may change his messages,
	// and delete them for everyone; admins of groups may always delete. Proposed like
	// BodyMax, by the second. Default: for ever.
	EditWindow, DeleteWindow time.Duration

	// RefuseBlocked has a user refused with parley.Blocked who writes to somebody that has
	// blocked him. Proposed like BodyMax. Default: he does not learn of it.
	RefuseBlocked bool

	// Retention is how long messages stay in any conversation: what is older goes, also what
	// was there before. At least an hour. Proposed like BodyMax, by the second. Default: for
	// ever.
	Retention time.Duration

	// Rules is the rules version to enable in the store, at least OldestRules. Default NewestRules,
	// or OldestRules for a store that is being restored. One below the newest keeps the store readable
	// by the releases that know only that version. The version of a store never decreases.
	Rules int

	// BackendCreates allows only the backend to create conversations; see Creation.Backend.
	BackendCreates bool

	// BackendNames allows only the backend to set display names; see UsersCanSetNames.
	BackendNames bool

	// BackendDeletes allows only the backend to delete messages for everyone and to set timers.
	BackendDeletes bool

	// Encrypt says who can turn on end-to-end encryption. Default: anyone.
	Encrypt EncryptPolicy

	// FreeTextReactions accepts any text as a reaction. Default: an emoji or a short code.
	FreeTextReactions bool

	// ReportRate limits the reports of a user in an hour. Default DefaultReportRate; negative for no limit.
	ReportRate int

	// RoomRate limits the messages that a room takes from its followers in a second. Each follower can send one a second.
	// Default DefaultRoomRate; negative for neither limit.
	RoomRate int

	// OwnerRooms lets a channel's owner make it public, and let its followers write. Default: only the backend can.
	OwnerRooms bool

	// UserSearch enables SearchUsers.
	UserSearch bool

	// LinkPreviews says that the server fetches link previews for clients; see Features.
	LinkPreviews bool

	// Calls says that the server has a media server for calls; see Features.
	Calls bool

	// PresenceToMembers lets a conversation count as shared for presence as soon as both
	// users are members. Default: once the watched user has taken part in it.
	PresenceToMembers bool

	// Deliverer passes on what was applied to those who are online. Nil: nobody
	// is.
	Deliverer Deliverer

	// Shard connects the leader of a shard to the others, and Shared is its replicated
	// values. Both are nil on a standalone server.
	Shard  *shard.Peers
	Shared values.Table
}

// Service is the chat over an engine. Its methods may be called from any
// goroutine.
type Service struct {
	engine  *engine.Engine
	fs      vfs.FS
	dir     string
	machine *Machine
	opts    Options
	random  io.Reader // of ids and streams
	bodyMax int
	// retention is how many seconds any message stays, 0 for ever.
	retention uint32

	onErase    atomic.Pointer[func(ctx context.Context, who parley.Identity, files ...parley.MediaID) error]
	destroying fence // see hold.go
	waiting    waitingErasures
	epoch      uint64      // of this process: when it opened the store, in microseconds
	earlier    rules.Beats // of the processes before, which say nothing more

	want     rules.Settings // what the log is to say
	wantLock sync.Mutex     // guards below
	taken    bool           // the log says it

	rules atomic.Uint32 // the version that all partitions have

	life  context.Context // limits the appends that no caller asked for
	relay *relay          // nil unless the store is replicated
	led   bool            // Lead made it, and the engine belongs to another Service

	peers  *shard.Peers // nil on a standalone server
	shards *shards      // nil unless there are other shards

	watcher atomic.Pointer[func(parley.Identity, parley.ConversationID)] // see Recipients.Watch

	fence             fence
	creating, copying idLocks
	revoking          idLocks // by user
	// deviceLocks keep a user's devices as they are between the check of a read-only token's command and its apply.
	// The commands of full tokens share their lock, unless they add a device beside those of read-only tokens.
	deviceLocks idLocks
	names       nameIndex
	revocations revocationList

	reports *ratelimit.PerUser // nil if there is no limit

	holdFiles atomic.Pointer[func(*Report, *parley.Message) bool] // see OnReportedFiles
	replyText atomic.Pointer[func(OpenReply) string]              // see OnReportedReply

	listings listings
	slow     slowMode
	searches fair.Places[parley.UserID] // a place for each repeat that reads much of a conversation

	// Of Expire.
	lost map[engine.Due]int64 // what it leaves out until a time
	late time.Duration
}

// Open opens the store in a folder with the rules of chat. A replicated store is opened as a
// follower, which proposes and delivers nothing; see Lead.
func Open(fs vfs.FS, dir string, opts Options) (*Service, error) {
	if err := CheckRules(opts.Rules); err != nil {
		return nil, fmt.Errorf("chat: %w", err)
	}
	return OpenAtAnyRules(fs, dir, opts)
}

// OpenAtAnyRules is Open that also accepts an Options.Rules below OldestRules, so that tests can write
// the store of an earlier release. Such a Service must not serve: its commands assume OldestRules.
func OpenAtAnyRules(fs vfs.FS, dir string, opts Options) (*Service, error) {
	if opts.Rules == 0 && !opts.Engine.Restoring {
		opts.Rules = NewestRules
	}
	s := newService(context.Background(), fs, dir, rules.NewMachine(opts.BodyMax), opts)
	if opts.Engine.Replicated {
		s.relay = newRelay(s.machine)
		opts.Engine.Applied, opts.Engine.Completed = s.relay.applied, s.relay.completed
	} else if opts.Deliverer != nil {
		applied := rules.Listen(s.machine)
		opts.Engine.Applied = func() { s.deliver(applied) }
		opts.Engine.Completed = opts.Deliverer.Delivered
	}
	e, err := engine.Open(fs, dir, s.machine, opts.Engine)
	if err != nil {
		return nil, err
	}
	s.engine = e
	if s.relay != nil {
		s.readLog()
		return s, nil
	}
	if err := s.joinShards(); err != nil {
		return nil, errors.Join(err, e.Close())
	}
	s.earlier = s.beats()
	s.epoch = s.newEpoch()
	s.readRules()
	err = s.proposeSettings()
	if errors.Is(err, parley.Overloaded) { // the replay has filled the row memory
		if err = e.Checkpoint(context.Background()); err == nil {
			err = s.proposeSettings()
		}
	}
	if errors.Is(err, parley.DiskFull) && !s.has(OldestRules) {
		return nil, errors.Join(fmt.Errorf("%w; %s", err, freeSpaceAdvice), s.Close())
	} else if errors.Is(err, parley.DiskFull) {
		s.logger().Warn("disk is nearly full; changed settings take effect once space is freed")
		outbox := Outbox{s}
		outbox.postpone(outbox.Enabled())
	} else if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err := s.repeatAfterLoss(context.Background()); err != nil {
		if errors.Is(err, parley.DiskFull) {
			err = fmt.Errorf("%w; %s", err, freeSpaceAdvice)
		}
		return nil, errors.Join(fmt.Errorf("chat: repeat erasures and revocations after an accepted loss: %w", err), s.Close())
	}
	s.shards.serve()
	return s, nil
}

const freeSpaceAdvice = "free disk space until more than the reserve (--disk-reserve) is free, and start again"

func newService(life context.Context, fs vfs.FS, dir string, m *Machine, opts Options) *Service {
	s := &Service{life: life, fs: fs, dir: dir, machine: m, opts: opts, random: opts.Engine.Random, lost: make(map[engine.Due]int64)}
	if rate := cmp.Or(opts.ReportRate, DefaultReportRate); rate > 0 {
		s.reports = ratelimit.New(rate, time.Hour/time.Duration(rate))
	}
	if s.random == nil {
		s.random = rand.Reader
	}
	return s
}

// newEpoch names this process: later than all that were before, whatever the
// clock says.
func (s *Service) newEpoch() uint64 {
	epoch := uint64(max(s.now().UnixMicro(), 1))
	if n := len(s.earlier.Epochs); n > 0 {
		epoch = max(epoch, s.earlier.Epochs[n-1].Epoch+1)
	}
	return epoch
}

// Close finishes what was taken and releases the folder. For a service that Lead returned, it
// only detaches the Deliverer, and stops serving other shards.
func (s *Service) Close() error {
	s.shards.close()
	if s.led {
		s.relay.detach(s)
		return nil
	}
	return s.engine.Close()
}

// Engine is the engine below, for its figures, checkpoints and state.
func (s *Service) Engine() *engine.Engine { return s.engine }

// MachineOf returns the state machine of a service's engine.
func MachineOf(s *Service) *Machine { return s.machine }

// proposeSettings has the log say what the options want, where it does not say
// so already.
func (s *Service) proposeSettings() error {
	want := rules.DefaultSettings
	if s.opts.BodyMax > 0 {
		want.BodyMax = uint32(min(s.opts.BodyMax, math.MaxInt32))
	}
	if s.opts.GroupMax > 0 {
		want.GroupMax = uint16(min(s.opts.GroupMax, rules.PlacesMax))
	}
	if s.opts.FanoutMax > 0 {
		want.FanoutMax = uint16(min(s.opts.FanoutMax, math.MaxUint16))
	}
	Settings{s.opts.EditWindow, s.opts.DeleteWindow, s.opts.Retention, s.opts.RefuseBlocked}.store(&want, s.obeyed().Surveyed)
	s.bodyMax, s.retention = int(want.BodyMax), want.Retention
	s.want = want
	return s.proposeWanted()
}

// proposeWanted has the log say what the options want, until it does: at the start the disk may be too full for that.
// No message expires before, for the settings of an earlier start may have it stay for less long.
func (s *Service) proposeWanted() error {
	s.wantLock.Lock()
	defer s.wantLock.Unlock()
	if s.taken {
		return nil
	}
	err := Outbox{s}.renew(context.Background())
	if err == nil {
		err = s.enableRules()
	}
	if err == nil {
		err = s.propose(s.life, s.want)
	}
	s.taken = err == nil
	return err
}

// obeyed is what the first partition obeys, and all others do.
func (s *Service) obeyed() (now rules.Settings) {
	s.engine.View(s.own().From, func(v *engine.View) { now = *rules.SettingsIn(v) })
	return now
}

// propose has the log say of all partitions what they are to obey.
func (s *Service) propose(ctx context.Context, want rules.Settings) error {
	var cmds []engine.Command
	for p, end := s.own().From, s.own().To; p < end; p++ {
		var now rules.Settings
		s.engine.View(p, func(v *engine.View) { now = *rules.SettingsIn(v) })
		if now != want {
			cmds = append(cmds, engine.Command{
				Partition: p, Kind: rules.KindSettings, Version: rules.CommandVersion, Body: want.AppendBody(nil),
			})
		}
	}
	if len(cmds) == 0 {
		return nil
	}
	if err := s.appendAll(ctx, cmds); err != nil {
		return fmt.Errorf("chat: settings: %w", err)
	}
	return nil
}

// seconds is a window in seconds, rounded up: 0 would be for ever.
func seconds(d time.Duration) uint32 {
	return uint32(min((max(d, 0)+time.Second-1)/time.Second, math.MaxUint32))
}

// refusal is an error that says all a refusal has to say, nil where there is
// none.
func refusal(r *engine.Result) error {
	switch r.Code {
	case parley.OK:
		return nil
	case parley.RetryInOrder:
		return &OrderError{Expected: r.Expected}
	case parley.TooLarge:
		if r.Expected != 0 {
			return rules.TooLong(int(r.Expected))
		}
	case parley.SlowMode:
		return &SlowModeError{time.Duration(r.Expected) * time.Millisecond}
	}
	return r.Code
}

// OrderError says which number a stream must go on with. It matches
// parley.RetryInOrder.
type OrderError struct{ Expected parley.Number }

// Error names the number.
func (e *OrderError) Error() string {
	return fmt.Sprintf("%v: the next expected number is %d", parley.RetryInOrder, e.Expected)
}

// Unwrap is parley.RetryInOrder.
func (e *OrderError) Unwrap() error { return parley.RetryInOrder }

// append applies one command. A refusal is the error. One that grows the rows is
// refused where memory is full of them.
func (s *Service) append(ctx context.Context, p parley.PartitionID, tenant parley.TenantID, kind uint8, body []byte) error {
	code, err := s.apply(ctx, p, tenant, kind, body)
	if err != nil {
		return err
	}
	return explain(ctx, kind, code)
}

// apply is append that returns the verdict. It forwards a command to the shard that owns its
// partition, and returns a change of a user only when no other shard can miss it.
func (s *Service) apply(ctx context.Context, p parley.PartitionID, tenant parley.TenantID, kind uint8, body []byte) (parley.Code, error) {
	if !s.owns(p) {
		return callAppend.Call(ctx, s.peers, p, commandRequest{p, tenant, kind, body})
	}
	if kind == rules.KindRemove {
		var err error
		body, err = s.completeLeave(ctx, tenant, body)
		if err != nil {
			return 0, err
		}
	}
	if code, err := s.prepare(ctx, tenant, kind, body); code != parley.OK || err != nil {
		return code, err
	}
	checkOwners, err := s.ownersCheck(ctx, tenant, kind, body)
	if err != nil {
		return 0, err
	}
	done, invalidates := make(chan struct{}), s.shards != nil && rules.ChangesUser(kind)
	var turn revocationTurn
	b := &engine.Batch{
		Commands: []engine.Command{{Partition: p, Kind: kind, Version: rules.CommandVersion, Tenant: tenant, Body: body}},
		Grows:    kind == rules.KindUser,
		Done: func(b *engine.Batch) {
			turn = s.revocations.order.next(b)
			s.reportToWatcher(b)
			if invalidates { // also if the caller has gone
				s.shards.home.Changed(parley.UserID(body))
			}
			close(done)
		},
	}
	list, err := s.watchRevocations(ctx, &b.Commands[0])
	if err != nil {
		return 0, err
	}
	if err := s.engine.Append(b); err != nil {
		return 0, err
	}
	if err := s.engine.Wait(ctx, done); err != nil {
		return 0, err
	}
	if b.Err != nil {
		return 0, b.Err
	}
	if code := b.Results[0].Code; code != parley.OK {
		return code, nil
	}
	err = list(turn)
	if checkOwners != nil {
		err = cmp.Or(err, checkOwners())
	}
	if invalidates {
		err = cmp.Or(s.shards.home.Settle(ctx), err)
	}
	return parley.OK, err
}

// appendTo applies one command of a conversation.
func (s *Service) appendTo(ctx context.Context, by parley.Identity, c parley.ConversationID, kind uint8, body []byte) error {
	return s.append(ctx, s.engine.Partition(by.Tenant, c), by.Tenant, kind, body)
}

// appendAll applies commands in one batch. Where some are refused, the others stand and
// the error is the first refusal.
func (s *Service) appendAll(ctx context.Context, cmds []engine.Command) error {
	results, err := s.engine.AppendWait(ctx, cmds...)
	if err != nil {
		return err
	}
	for i := range results {
		if err := explain(ctx, cmds[i].Kind, results[i].Code); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) now() time.Time {
	if s.opts.Engine.Now != nil {
		return s.opts.Engine.Now()
	}
	return time.Now()
}
