package people

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/access/tokenid"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/leader/lastseen"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// Registry counts the sessions of this shard's users; see leader.Presence.
type Registry interface {
	Connect(u parley.UserID, d parley.DeviceID)
	Disconnect(u parley.UserID, d parley.DeviceID)
}

// Sessions logs users in and tracks their sessions. Only a user's home does that; at another
// shard a session merely pins its user in the directory cache. Set the fields before use.
type Sessions struct {
	Service  *chat.Service
	Replies  *work.Replier
	Pool     *work.Pool
	Verify   func(token string) (tenant parley.TenantID, subject string, expires time.Time, err error)
	Registry Registry
	Seen     *lastseen.Tracker
	BodyMax  int

	Revocations *Revocations

	Profiles         *Profiles
	ProfileFromToken TokenProfiles // may be nil
}

var errOldGateway = fmt.Errorf("%w: this gateway cannot enforce a read-only token; upgrade it", parley.Unavailable)

// elsewhereError rejects the login of another shard's user.
type elsewhereError struct{ home parley.PartitionID }

func (e elsewhereError) Error() string {
	return fmt.Sprintf("the user's partition %d is on another shard", e.home)
}

func (elsewhereError) Unwrap() error { return parley.Unavailable }

// HomePartition lets the link redirect the login.
func (e elsewhereError) HomePartition() parley.PartitionID { return e.home }

// Authenticate verifies a token and logs its device in; see leader.Router.Authenticate.
func (s *Sessions) Authenticate(
	ctx context.Context, token string, d *wire.Device,
) (who parley.Identity, welcome *wire.Welcome, expires time.Time, err error) {
	tenant, subject, expires, err := s.Verify(token)
	if err != nil {
		return who, nil, time.Time{}, err
	}
	readOnly := readonly.Token(token)
	if readOnly && !d.ChecksReadOnly {
		return who, nil, time.Time{}, errOldGateway
	}
	if readOnly {
		ctx = readonly.With(ctx)
	}
	if peers := chat.PeersOf(s.Service); peers != nil {
		if home := chat.DirectoryOf(s.Service).HomeOf(tenant, subject); !peers.Owns(home) {
			return who, nil, time.Time{}, elsewhereError{home}
		}
	}
	if err := s.Pool.AwaitTurn(ctx); err != nil {
		return who, nil, time.Time{}, err
	}
	if err := s.Replies.Confirm(ctx); err != nil {
		return who, nil, time.Time{}, err
	}
	device := chat.Device{Name: d.Name, Platform: d.Platform, TokenExpires: expires, Token: tokenid.Of(token)}
	if expires.IsZero() { // never
		device.TokenExpires = time.Now().AddDate(100, 0, 0)
	}
	copy(device.ID[:], d.Device)
	login, err := s.Service.Login(ctx, tenant, subject, device)
	if err != nil {
		if ctx.Err() != nil { // the log may have the device online, which would last as long as this process
			s.Seen.Connect(login.User, device.ID)
			s.Seen.Disconnect(login.User, device.ID, time.Now())
		}
		return who, nil, time.Time{}, fmt.Errorf("login: %w", err)
	}
	s.adoptProfile(ctx, login.Identity, token)
	s.connect(login.User, device.ID)
	settings, features := chat.SettingsOf(s.Service), s.Service.Features()
	if s.Service.CheckDeletes(login.Identity) != nil {
		features = append(features, "backend_deletes") // a released gateway would drop a new field
	}
	return login.Identity, &wire.Welcome{
		User: subject, Stream: uint64(login.Stream), Incarnation: uint64(login.Incarnation), BodyMax: uint32(s.BodyMax),
		CannotEncrypt: !chat.Groups{Service: s.Service}.UsersCanEncrypt(), CannotSetName: !chat.UsersCanSetNames(s.Service),
		Features: features, CannotCreate: !s.Service.UsersCanCreate() || readOnly, ReadOnly: readOnly,
		EditWindowMs: uint64(settings.EditWindow.Milliseconds()), DeleteWindowMs: uint64(settings.DeleteWindow.Milliseconds()),
	}, expires, nil
}

// TokenProfiles derives changes to a user's profile from their verified token.
type TokenProfiles interface {
	Change(token string, now chat.Profile) chat.ProfileChange
}

// ChangeFromToken returns what a token changes in the profile of a user of this shard. A removed picture does not come back.
func ChangeFromToken(s *chat.Service, from TokenProfiles, u parley.UserID, token string) chat.ProfileChange {
	now, _ := s.Profile(u)
	change := from.Change(token, now)
	if change.Picture != nil && s.PictureRemoved(u) {
		change.Picture = nil
	}
	if change.NameIssued.IsZero() || change.Name == nil {
		return change
	}
	// Apply decides between concurrent logins. This only spares a reconnect the log write.
	switch order := compareIssued(s.Engine(), u, change.NameIssued); {
	case order < 0:
		return chat.ProfileChange{}
	case order == 0 && *change.Name == now.Name:
		change.Name, change.NameIssued = nil, time.Time{}
	}
	return change
}

// compareIssued compares a token's time with that of the newest one that named a user.
func compareIssued(e *engine.Engine, u parley.UserID, issued time.Time) (order int) {
	e.View(e.Partition(parley.DefaultTenant, u), func(v *engine.View) {
		if a := rules.AccountOf(v, u); a != nil {
			order = cmp.Compare(issued.UnixMicro(), a.NameIssued)
		}
	})
	return order
}

// adoptProfile applies the token's name and picture. A failure must not lock the user out.
func (s *Sessions) adoptProfile(ctx context.Context, who parley.Identity, token string) {
	if s.ProfileFromToken == nil {
		return
	}
	if change := ChangeFromToken(s.Service, s.ProfileFromToken, who.User, token); change != (chat.ProfileChange{}) {
		_, _ = s.Profiles.Set(ctx, who, change) // the next login tries again
	}
}

func (s *Sessions) connect(u parley.UserID, d parley.DeviceID) {
	s.Seen.Connect(u, d)
	s.Registry.Connect(u, d)
}

// Attach adds a session that logged in elsewhere or earlier. It does not wait. At the user's home,
// it returns an error if the device has been revoked.
func (s *Sessions) Attach(who parley.Identity, subject string, device parley.DeviceID) error {
	if d := chat.DirectoryOf(s.Service); !d.IsHome(who.User) {
		d.Pin(who, subject)
		s.Revocations.Recheck(who.User)
		return nil
	}
	if err := s.Service.Admits(who, device); err != nil {
		return err
	}
	s.connect(who.User, device)
	return nil
}

// Detach undoes one Authenticate or Attach.
func (s *Sessions) Detach(u parley.UserID, device parley.DeviceID) {
	if d := chat.DirectoryOf(s.Service); !d.IsHome(u) {
		d.Unpin(u)
		return
	}
	s.Seen.Disconnect(u, device, time.Now()) // first, because the offline hint includes the time
	s.Registry.Disconnect(u, device)
}
