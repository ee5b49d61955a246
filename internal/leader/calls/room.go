package calls

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/callstate"
)

// callID names the message of a call.
type callID struct {
	tenant       parley.TenantID
	conversation parley.ConversationID
	seq          parley.Seq
}

func (id callID) backend() parley.Identity { return parley.Identity{Tenant: id.tenant} }

func (id callID) member(u parley.UserID) callstate.Member {
	return callstate.Member{Conversation: id.conversation, User: u}
}

// withSeq names another message of the same conversation.
func (id callID) withSeq(seq parley.Seq) callID { return callID{id.tenant, id.conversation, seq} }

// roomFormat has the incarnation, because a restore reuses sequences, and deployments can share a LiveKit.
const roomFormat = "parley-%x-%d-%x-%d"

func (x *Switchboard) roomName(id callID) string {
	return fmt.Sprintf(roomFormat, uint64(x.opts.Service.Engine().Incarnation()), id.tenant, id.conversation[:], id.seq)
}

// parseRoom reports false for a room that is not of this incarnation.
func (x *Switchboard) parseRoom(name string) (id callID, ok bool) {
	var conversation []byte
	_, err := fmt.Sscanf(name, roomFormat, new(uint64), &id.tenant, &conversation, &id.seq)
	copy(id.conversation[:], conversation)
	return id, err == nil && x.roomName(id) == name
}

// participant is a device in a call.
type participant struct {
	user   parley.UserID
	device parley.DeviceID
}

const identityFormat = "%x-%x"

func (p participant) identity() string { return fmt.Sprintf(identityFormat, p.user[:], p.device[:]) }

// participants lists the devices in a room. It leaves out those to whom Parley gave no token, such as an operator's recorder.
func (x *Switchboard) participants(ctx context.Context, r *room) (list []participant, err error) {
	identities, err := x.opts.LiveKit.Participants(ctx, r.name)
	for _, identity := range identities {
		var p participant
		var user, device []byte
		_, _ = fmt.Sscanf(identity, identityFormat, &user, &device) // the comparison finds a failure
		copy(p.user[:], user)
		copy(p.device[:], device)
		if p.identity() == identity {
			list = append(list, p)
		}
	}
	return list, x.mediaError(err)
}

// room is what the leader remembers of a room until it is deleted.
type room struct {
	id   callID
	name string

	// Guarded by the conversation's lock.
	guests   map[participant]guest // all devices that may have a token
	occupied time.Time             // when it last had enough participants, or could not be asked
	keys     keyHolders
	busy     time.Time // when the callee of a direct call last reported another call
	census
}

// guestsMax limits the devices of one user in one call, including those that have left.
const guestsMax = 16

type guest struct {
	admitted time.Time // when the device got a token; zero once it was seen in the room
	left     bool
}

// admit records that a device gets a token.
func (r *room) admit(p participant, now time.Time) error {
	if r.otherDevices(p) >= guestsMax {
		return fmt.Errorf("%w: a user can join a call from at most %d devices", parley.NotAllowed, guestsMax)
	}
	r.guests[p], r.occupied = guest{admitted: now}, now
	return nil
}

// otherDevices counts the guests that are other devices of the same user.
func (r *room) otherDevices(p participant) (n int) {
	for g := range r.guests {
		if g.user == p.user && g != p {
			n++
		}
	}
	return n
}

// deserted reports whether every known device has hung up, whatever LiveKit lists. A new leader knows them all only after a list.
func (r *room) deserted() bool {
	for _, g := range r.guests {
		if !g.left {
			return false
		}
	}
	return len(r.guests) > 0
}

// remaining returns the devices that are present or still connecting, and have not hung up.
func (r *room) remaining(now time.Time) (list []participant) {
	for p, g := range r.guests {
		if !g.left && (g.connecting(now) || slices.Contains(r.present, p)) {
			list = append(list, p)
		}
	}
	return list
}

func (g guest) connecting(now time.Time) bool { return now.Sub(g.admitted) < emptyTime }

// watch returns the room of a call, and has the task poll it.
func (x *Switchboard) watch(id callID) *room {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.rooms[id] == nil {
		x.rooms[id] = &room{id: id, name: x.roomName(id), guests: make(map[participant]guest), occupied: x.opts.Now()}
		x.task.Wake()
	}
	return x.rooms[id]
}

// closeRoom deletes a room. After a failure, the next round tries again.
func (x *Switchboard) closeRoom(ctx context.Context, r *room) {
	if x.mediaError(x.opts.LiveKit.DeleteRoom(ctx, r.name)) == nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		delete(x.rooms, r.id)
	}
}
