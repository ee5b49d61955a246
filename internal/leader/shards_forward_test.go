package leader

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events/webhook"
	"github.com/parleychat/parley/internal/leader/hook"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/wire"
)

// misrouted is a group on the near shard with one message. Its owner, session 0, is at home on the far
// shard, where an older gateway sends the requests that it does not know.
type misrouted struct {
	*pair
	group *talk
	seq   uint64
}

func openMisrouted(t *testing.T, near, far Options) *misrouted {
	p := &pair{T: t, cluster: shardtest.New(t, shard.NewMap(4, 2))}
	p.near = open(t, near, chat.Options{Shard: p.cluster.Lead(p.cluster.Map()[0]), Shared: &table{}})
	p.far = open(t, far, chat.Options{Shard: p.cluster.Lead(p.cluster.Map()[1]), Shared: &table{}})
	owner := p.connect(p.name(p.far))
	group := p.near.talkIn(p.nearGroup(owner))
	return &misrouted{p, group, group.send(owner, &wire.Send{})}
}

func TestForwardedRequestActsAsItsUser(t *testing.T) {
	t.Parallel()
	p := openMisrouted(t, Options{}, Options{})
	if m := p.far.ask(0, p.group.annotation(p.seq, pinType, 1)); m.Done == nil {
		t.Fatalf("a pin got %v", m)
	}
	p.group.wantPins(0, p.seq)

	name := p.name(p.far)
	guest := p.far.connect(name, parley.DeviceID{1}) // not attached to the near shard
	pins := &wire.Request{PinnedMessages: &wire.GetPinnedMessages{Conversation: p.group.id}}
	wantError(t, p.far.ask(guest, pins), parley.NotMember)

	pins.Id = 0 // errors are reported all the same
	p.far.router.Submit(wire.SessionID(guest+1), p.far.users[guest], []*wire.Request{pins})
	p.far.sockets.await(t, wire.SessionID(guest+1), func(got []*wire.ServerMessage) bool {
		return slices.ContainsFunc(got, func(m *wire.ServerMessage) bool { return m.ReplyTo == 0 && m.Error != nil })
	})

	// A claim is a bad request without a device, which is checked before membership.
	keys := []*wire.DeviceKey{{User: name, Device: make([]byte, 16), SignatureKey: make([]byte, 32)}}
	claim := &wire.Request{ClaimKeys: &wire.ClaimKeys{Conversation: p.group.id, Devices: keys}}
	wantError(t, p.far.ask(0, claim), parley.BadRequest)
	wantError(t, p.far.ask(guest, claim), parley.NotMember)

	p.near.ask(0, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: p.group.id, Add: []string{name}}})
	seq := p.group.send(0, &wire.Send{})
	p.far.ask(0, p.group.annotation(seq, pinType, 1))
	if m := p.far.ask(guest, pins); !slices.Equal(seqsOf(m.GetMessageList().GetMessages()), []uint64{seq}) {
		t.Errorf("a new member's pinned messages are %v", m)
	}
}

// The requests come from the schema, so those of later releases are checked too.
func TestHomeAnswersLikeTheConversationsShard(t *testing.T) {
	t.Parallel()
	p := openMisrouted(t, Options{}, Options{})
	fields := new(wire.Request).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		field, q := fields.Get(i), &wire.Request{}
		if field.Message() == nil || field.Name() == "send" || field.Name() == "typing" {
			continue
		}
		body := q.ProtoReflect().Mutable(field).Message()
		set := func(name protoreflect.Name, value any) bool {
			f := field.Message().Fields().ByName(name)
			if f != nil {
				body.Set(f, protoreflect.ValueOf(value))
			}
			return f != nil
		}
		if !set("conversation", p.group.id) {
			continue
		}
		set("seq", p.seq)
		set("root", p.seq)
		set("frozen", false)
		set("query", "hello")
		if got, want := p.far.ask(0, q).Error, p.near.ask(0, q).Error; !proto.Equal(got, want) {
			t.Errorf("%s: the home answers %v, and the conversation's shard %v", field.Name(), got, want)
		}
	}
}

// gateOf returns a moderation hook that asks allow about the body of each call.
func gateOf(t *testing.T, allow func(body []byte) bool) *hook.Gate {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verdict := `{"allow":false}`
		if body, err := io.ReadAll(r.Body); err == nil && allow(body) {
			verdict = `{"allow":true}`
		}
		_, _ = io.WriteString(w, verdict)
	}))
	t.Cleanup(server.Close)
	signer, err := webhook.ParseSecrets([]byte("whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))))
	if err != nil {
		t.Fatal(err)
	}
	endpoint := hook.NewEndpoint(hook.Options{URL: server.URL, Signer: signer, Timeout: time.Hour, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(endpoint.Close)
	return hook.NewGate(endpoint)
}

func (p *misrouted) edit(text string) *wire.Request {
	return &wire.Request{Edit: &wire.Edit{Conversation: p.group.id, Seq: p.seq, Text: text}}
}

func TestForwardedRequestIsModerated(t *testing.T) {
	t.Parallel()
	allow := func(body []byte) bool { return !bytes.Contains(body, []byte("rude words")) }
	p := openMisrouted(t, Options{Hook: gateOf(t, allow)}, Options{Hook: gateOf(t, allow)})
	p.far.ask(0, p.edit("kind words"))
	wantError(t, p.far.ask(0, p.edit("rude words")), parley.Rejected)
	if got := p.group.stored(0, p.seq).Text; got != "kind words" {
		t.Errorf("the text is %q", got)
	}
}

func TestForwardingIsLimitedAndLeavesTheWorkersFree(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	defer close(release)
	gate := gateOf(t, func(body []byte) bool {
		if bytes.Contains(body, []byte("slow words")) {
			<-release
		}
		return true
	})
	p := openMisrouted(t, Options{Hook: gate}, Options{Workers: 1, UserQueueMax: 2})
	p.far.router.Submit(1, p.far.users[0], slices.Repeat([]*wire.Request{p.edit("slow words")}, 10))
	p.far.sockets.await(t, 1, func(got []*wire.ServerMessage) bool {
		return slices.ContainsFunc(got, func(m *wire.ServerMessage) bool { return m.Error.GetCode() == uint32(parley.Overloaded) })
	})
	if m := p.far.ask(0, &wire.Request{Devices: &wire.ListDevices{}}); m.Error != nil {
		t.Errorf("a request for the home got %v", m)
	}
}

// The code must not be "stopping", with which the home would close its own links.
func TestForwardingToAStoppingShardIsUnavailable(t *testing.T) {
	t.Parallel()
	gate := gateOf(t, func([]byte) bool { return true })
	p := openMisrouted(t, Options{Hook: gate}, Options{})
	gate.Drain()
	wantError(t, p.near.ask(0, p.edit("later")), parley.Stopping)
	wantError(t, p.far.ask(0, p.edit("later")), parley.Unavailable)
	p.cluster.Stop(0)
	wantError(t, p.far.ask(0, p.edit("later")), parley.Unavailable)
}
