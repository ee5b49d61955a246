package verify_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// versioned is a store at a rules version, with three users.
type versioned struct {
	*testing.T
	*chat.Service
	disk          *vfs.MemFS
	version       int
	ann, bob, cid parley.Identity
}

// underRules5And6 runs a test under both versions, and verifies the store that it leaves.
func underRules5And6(t *testing.T, test func(v *versioned)) {
	for _, version := range []int{5, 6} {
		t.Run(fmt.Sprint("rules ", version), func(t *testing.T) {
			v := &versioned{T: t, disk: vfs.NewCrashableMem(), version: version}
			v.Service = openWithRules(t, v.disk, version)
			v.ann, v.bob, v.cid = v.user("ann"), v.user("bob"), v.user("cid")
			test(v)
			v.verify()
		})
	}
}

func (v *versioned) want(err, want error) {
	v.Helper()
	if !errors.Is(err, want) {
		v.Fatalf("got %v, want %v", err, want)
	}
}

func (v *versioned) user(name string) parley.Identity {
	who, err := v.Enter(v.Context(), parley.DefaultTenant, name, [16]byte{})
	v.want(err, nil)
	return who
}

// verify checks the store as it is in the log, and then in segments.
func (v *versioned) verify() {
	v.Helper()
	soundModel(v.T, v.disk)
	v.want(v.Engine().Checkpoint(v.Context()), nil)
	soundModel(v.T, v.disk)
}

func (v *versioned) wantMetadata(who parley.Identity, c parley.ConversationID, want string) {
	v.Helper()
	if st, err := v.State(v.Context(), who, c); err != nil || st.Metadata != want {
		v.Fatalf("the metadata is %q (%v), want %q", st.Metadata, err, want)
	}
}

func TestOpeningHistory(t *testing.T) {
	underRules5And6(t, func(v *versioned) {
		ctx, backend := v.Context(), parley.Identity{}
		group, err := v.CreateGroup(ctx, v.ann, "group", nil)
		v.want(err, nil)
		v.want(v.Add(ctx, v.ann, group, v.bob.User), nil)
		v.want(v.SetRole(ctx, v.ann, group, v.bob.User, parley.RoleAdmin), nil)
		wantRefused := func(by parley.Identity) { // under version 5 the server refused it, and not apply
			v.Helper()
			if v.version == 6 {
				v.want(v.Govern(ctx, by, group, parley.OpenHistory), parley.NotAllowed)
			}
		}
		wantRefused(v.bob)
		v.want(v.Govern(ctx, v.bob, group, parley.MembersAdd), nil)

		// The late admin can keep what another has opened, and close it, but not open it again.
		v.want(v.Govern(ctx, v.ann, group, parley.OpenHistory), nil)
		v.want(v.Govern(ctx, v.bob, group, parley.OpenHistory|parley.AdminsSend), nil)
		invitation, err := v.Invite(ctx, v.bob, group, time.Time{}, 0)
		v.want(err, nil)
		v.want(v.Govern(ctx, v.bob, group, 0), nil)
		wantRefused(v.bob)
		_, err = v.Join(ctx, v.cid, invitation.Code)
		v.want(err, nil)
		page, err := v.History(ctx, v.cid, group, parley.SeqRange{From: 1, To: 100}, false)
		if err != nil || page.Items[0].Withheld == 0 {
			v.Fatalf("an invitation from the time of open history shows %+v: %v", page.Items, err)
		}

		// Nor can the owner, after missing a message.
		v.want(v.Leave(ctx, v.ann, group), nil)
		v.want(v.Rename(ctx, v.bob, group, "meanwhile"), nil)
		v.want(v.Add(ctx, v.bob, group, v.ann.User), nil)
		v.want(v.SetRole(ctx, v.bob, group, v.ann.User, parley.RoleOwner), nil)
		wantRefused(v.ann)
		v.want(v.Govern(ctx, backend, group, parley.OpenHistory), nil)
		v.want(v.Govern(ctx, backend, group, 0), nil)

		// A log of version 5 may have the command, and must replay as it did.
		body := append(rules.AppendActor(nil, group, v.bob.User), byte(parley.OpenHistory))
		results, err := v.Engine().AppendWait(ctx, engine.Command{Kind: rules.KindGovern, Version: rules.CommandVersion, Body: body})
		v.want(err, nil)
		if refused := results[0].Code == parley.NotAllowed; refused != (v.version == 6) {
			v.Errorf("apply returned %v", results[0].Code)
		}
	})
}

func TestMetadataOfBlockedCreator(t *testing.T) {
	const hers, backends = `{"product":42}`, `{"status":"open"}`
	underRules5And6(t, func(v *versioned) {
		ctx, c := v.Context(), parley.DirectConversation(parley.DefaultTenant, v.ann.User, v.bob.User)
		create := func(metadata string) {
			n := chat.Creation{Kind: parley.Direct, Users: []parley.UserID{v.bob.User}, Metadata: metadata}
			_, err := chat.Create(ctx, v.Service, v.ann, n)
			v.want(err, nil)
		}
		v.want(v.Block(ctx, v.bob, v.ann.User, true), nil)
		v.verify()
		create(hers)
		create(`{"product":43}`) // the conversation exists now
		v.wantMetadata(v.ann, c, map[int]string{6: hers}[v.version])
		v.wantMetadata(v.bob, c, "")
		v.verify()

		v.want(v.Pin(ctx, v.bob, c, true), nil) // it adds a cutoff to the row
		v.want(v.Block(ctx, v.bob, v.ann.User, false), nil)
		v.wantMetadata(v.bob, c, "")
		v.want(chat.SetMetadata(ctx, v.Service, parley.Identity{}, c, backends), nil)
		v.wantMetadata(v.bob, c, backends)
		v.verify()

		v.want(v.Block(ctx, v.bob, v.ann.User, true), nil)
		v.want(chat.Admin{Service: v.Service}.Delete(ctx, c), nil)
		create(hers)
		v.wantMetadata(v.ann, c, hers)
		v.wantMetadata(v.bob, c, map[int]string{5: hers}[v.version])
	})
}

func TestFailedReplyIsNotTheLastMessage(t *testing.T) {
	underRules5And6(t, func(v *versioned) {
		ctx, replies := v.Context(), chat.Streamed{Service: v.Service}
		group, err := v.CreateGroup(ctx, v.ann, "ticket", []parley.UserID{v.bob.User, v.cid.User})
		v.want(err, nil)
		sent := map[parley.UserID]parley.Number{}
		send := func(from parley.Identity, text string) parley.Seq {
			sent[from.User]++
			d := parley.Draft{Conversation: group, Stream: 1, Number: sent[from.User], Kind: parley.KindText, Body: []byte(text)}
			d.Streaming = text == ""
			r, err := v.Send(ctx, from, d)
			v.want(err, nil)
			return r.Seq
		}
		wantLast := func(under5, under6 parley.Identity) {
			v.Helper()
			v.want(v.Engine().Look(ctx, 0, group, func(_ *engine.View, at *engine.Conversation) {
				if got := rules.Conversation(at.Row()).LastSender(); got != map[int]parley.Identity{5: under5, 6: under6}[v.version].User {
					v.Errorf("the last sender is %v", got)
				}
			}), nil)
		}
		send(v.ann, "help")
		first, second := send(v.bob, ""), send(v.cid, "")
		v.want(replies.Finish(ctx, v.cid, group, second, nil), nil)
		wantLast(v.cid, v.bob)
		v.want(replies.Finish(ctx, v.bob, group, first, nil), nil)
		v.want(v.SetRole(ctx, v.ann, group, v.bob.User, parley.RoleAdmin), nil)
		wantLast(v.cid, v.ann)
		v.verify()

		v.want(v.Edit(ctx, v.bob, group, first, []byte("an answer after all")), nil)
		wantLast(v.cid, v.bob)
		send(v.cid, "another answer")
		wantLast(v.cid, v.cid)
	})
}
