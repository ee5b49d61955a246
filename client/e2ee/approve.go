package e2ee

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
)

// ResendRequest is a request for the user's own messages that waits for their approval. It comes from
// a device that its user's pinned account key has not signed, such as a new installation or a thief's.
type ResendRequest struct {
	User   string
	Device parley.DeviceID
	Seqs   []parley.Seq
}

// SetResendToUnverified makes this device resend without asking for approval. Anyone with a member's
// token can then read the messages that the member has not decrypted yet. The setting is not stored.
func (e *Encryption) SetResendToUnverified(on bool) {
	e.trusting.Store(on)
	if s := e.current(); on && s != nil {
		s.reviewRequests()
	}
}

// ResendRequests returns the requests that wait for ApproveResendTo. [client.EncryptionChanged] reports changes.
func (e *Encryption) ResendRequests(id parley.ConversationID) (all []ResendRequest, err error) {
	waiting, err := e.unapproved(id)
	for _, r := range waiting {
		all = append(all, r.ResendRequest)
	}
	return all, err
}

// unapproved is a ResendRequest with the signature key of its device.
type unapproved struct {
	ResendRequest
	key    []byte
	asking spans
}

func (e *Encryption) unapproved(id parley.ConversationID) (all []unapproved, err error) {
	err = e.inGroup(id, func(t *txn) error {
		all = nil
		for key, r := range t.requests() {
			m, _ := t.member(r.User)
			next := unapproved{ResendRequest{User: m.Name, Device: r.Device}, key, r.Asking}
			for seq, p := range t.messages(r.Asking.without(r.Approved)) {
				decision, err := t.decide(seq, p, key, r)
				if err != nil {
					return err
				}
				if decision == mls.Ask && e.timerClock.server().Sub(time.UnixMicro(p.At)) <= resendAgeMax {
					next.Seqs = append(next.Seqs, parley.Seq(seq))
				}
			}
			if next.User != "" && len(next.Seqs) > 0 {
				all = append(all, next)
			}
		}
		return nil
	})
	slices.SortStableFunc(all, func(a, b unapproved) int { return cmp.Compare(a.User, b.User) })
	return all, err
}

// ApproveResendTo resends the messages that ResendRequests lists for one device, if there are any. It
// returns once the approval is stored. It covers neither later requests nor other keys of that device.
func (e *Encryption) ApproveResendTo(ctx context.Context, id parley.ConversationID, user string, device parley.DeviceID) error {
	return e.approve(ctx, id, func(r ResendRequest) bool { return r.User == user && r.Device == device })
}

// ApproveResend is ApproveResendTo for the only device of a user that is asking. If several are,
// it approves none, and returns parley.BadRequest.
func (e *Encryption) ApproveResend(ctx context.Context, id parley.ConversationID, user string) error {
	return e.approve(ctx, id, func(r ResendRequest) bool { return r.User == user })
}

// approve approves the one request that f selects.
func (e *Encryption) approve(ctx context.Context, id parley.ConversationID, f func(ResendRequest) bool) error {
	shown, err := e.unapproved(id) // now, because more may arrive before there is a connection
	if err != nil {
		return err
	}
	shown = slices.DeleteFunc(shown, func(r unapproved) bool { return !f(r.ResendRequest) })
	if len(shown) > 1 {
		var devices []string
		for _, r := range shown {
			devices = append(devices, r.Device.String())
		}
		return refuse(parley.BadRequest, "%d devices of %q ask for a resend (%s); approve one of them with ApproveResendTo",
			len(shown), shown[0].User, strings.Join(devices, ", "))
	}
	return e.supported(ctx, func(s *session) error {
		if len(shown) == 0 {
			return nil
		}
		w := s.worker(id)
		return w.do(ctx, func() error {
			if err := w.open(); err != nil {
				return err
			}
			return w.update(func(c *change) error {
				c.keepApproval(shown[0])
				return nil
			})
		})
	})
}

func (c *change) keepApproval(shown unapproved) {
	r := &request{}
	if !c.get(c.key(tableRequest, shown.key), r) { // the device has left the group
		return
	}
	r.Approved, r.Due, r.PassAt = r.Approved.with(shown.asking), true, 0
	c.putRequest(shown.key, r)
	c.changed = true
}
