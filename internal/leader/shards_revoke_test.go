package leader

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

func (h *house) closedDevices() []parley.DeviceID {
	h.sockets.mu.Lock()
	defer h.sockets.mu.Unlock()
	return slices.Clone(h.sockets.shutOut)
}

// The gateway has a link to the near shard only, so the home cannot close the sessions.
func TestOtherShardsCloseRevokedSessions(t *testing.T) {
	p := openPair(t)
	login := func(name string, d parley.DeviceID) parley.Identity {
		l, err := p.far.service.Login(t.Context(), 0, name, chat.Device{ID: d})
		if err != nil {
			t.Fatal(err)
		}
		return l.Identity
	}
	attach := func(who parley.Identity, name string, d parley.DeviceID) {
		if err := p.near.router.Attached(who, name, d); err != nil {
			t.Fatal(err)
		}
		s := p.near.sockets
		s.mu.Lock()
		defer s.mu.Unlock()
		s.online = append(s.online, who.User)
		s.devices[wire.SessionID(len(s.online))] = d
	}
	revoke := func(who parley.Identity, d parley.DeviceID) {
		if err := p.far.router.RevokeDevice(t.Context(), who, d); err != nil {
			t.Fatal(err)
		}
	}
	annName, bobName := p.name(p.far), p.name(p.far)
	kept, before, after := parley.DeviceID{1}, parley.DeviceID{2}, parley.DeviceID{3}
	ann, bob := login(annName, kept), login(bobName, before)
	login(annName, after)
	attach(ann, annName, kept)
	attach(ann, annName, after)
	revoke(bob, before)
	attach(bob, bobName, before)
	eventually(t, "closing a session that was attached after its revocation", func() bool {
		return slices.Contains(p.near.closedDevices(), before)
	})
	revoke(ann, after)
	eventually(t, "closing a session that was attached before its revocation", func() bool {
		return slices.Contains(p.near.closedDevices(), after)
	})
	if slices.Contains(p.near.closedDevices(), kept) {
		t.Error("a device that is not revoked was closed")
	}
}

// An erasure that a background job finishes has not cleared the profile, and no sweep looks at an old picture again.
func TestEraseFilesDeletesTheProfilePicture(t *testing.T) {
	a := openAlbum(t, "ann")
	id := parley.MediaID(a.upload(0, nil))
	if _, err := a.router.SetProfile(t.Context(), a.users[0], chat.ProfileChange{Picture: new("media:" + id.String())}); err != nil {
		t.Fatal(err)
	}
	a.sweepAfter(3 * 24 * time.Hour)
	if _, err := a.files.Find(id); err != nil {
		t.Fatal(err)
	}
	if err := a.router.EraseFiles(t.Context(), a.users[0]); err != nil {
		t.Fatal(err)
	}
	if _, err := a.files.Find(id); !errors.Is(err, parley.NoMedia) {
		t.Errorf("the picture of an erased user: %v", err)
	}
}
