package node

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// writeAndLeave makes an encrypted group, which its author leaves after the message whose sequence is returned.
func writeAndLeave(author *groupDevice, members ...*groupDevice) uint64 {
	author.t.Helper()
	create := &wire.Create{Title: "Team"}
	for _, d := range members {
		create.Members = append(create.Members, d.user)
	}
	createRoom(create, append([]*groupDevice{author}, members...)...)
	author.seal(members...)
	author.must(&wire.Request{SetDeviceList: &wire.SetDeviceList{List: []byte(author.user + "'s list")}})
	seq := author.post("hello")
	author.must(author.changeMembers(nil, []string{author.user}))
	return seq
}

func (d *groupDevice) directRequest(to *groupDevice, seq uint64, text string) *wire.Request {
	return &wire.Request{SendDirectNote: &wire.SendDirectNote{Conversation: d.room, User: to.user, Seq: seq, Data: []byte(text)}}
}

func (d *groupDevice) directAnswer(to *groupDevice, text string) *wire.Request {
	return &wire.Request{SendDirectNote: &wire.SendDirectNote{Conversation: d.room, User: to.user, Device: to.id[:], Data: []byte(text)}}
}

// wantDirectNotes checks the data of the notes for a device, and returns them.
func (d *groupDevice) wantDirectNotes(want ...string) (notes []*wire.DirectNote) {
	d.t.Helper()
	var got []string
	for page := (&wire.DirectNotes{More: true}); page.More; {
		page = d.must(&wire.Request{DirectNotes: &wire.GetDirectNotes{After: page.Last}}).DirectNotes
		for _, n := range page.Notes {
			notes, got = append(notes, n), append(got, string(n.Data))
		}
	}
	if !slices.Equal(got, want) {
		d.t.Fatalf("the direct notes for %s are %q, want %q", d.user, got, want)
	}
	return notes
}

func (d *groupDevice) awaitDirectNote() {
	d.t.Helper()
	d.await("the hint", func(m *wire.ServerMessage) bool { return m.ReplyTo == 0 && m.DirectNotes != nil })
}

func TestDirectNotes(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, cem := groupDevices(t, n)
	seq := writeAndLeave(ann, bob, cem)

	ann.must(ann.directAnswer(bob, "unasked"))
	ann.must(ann.directRequest(bob, seq, "from a former member"))
	cem.must(cem.directRequest(bob, seq, "to a member"))
	bob.must(bob.directRequest(ann, seq+1, "about a system message"))
	bob.wantDirectNotes()
	ann.wantDirectNotes()

	bob.must(bob.directRequest(ann, seq, "first"))
	ann.awaitDirectNote()
	bob.must(bob.directRequest(ann, seq, "second"))
	request := ann.wantDirectNotes("second")[0]
	bob.must(bob.directRequest(ann, seq, "second"))
	if again := ann.wantDirectNotes("second")[0]; again.At != request.At || request.From != "bob" || request.Answer {
		t.Errorf("the request is %v, and after a repeat %v", request, again)
	}

	laptop := connectGroupDevice(t, n, "bob", 2)
	ann.must(ann.directAnswer(cem, "to another member"))
	ann.must(ann.directAnswer(laptop, "to another device"))
	ann.must(ann.directAnswer(bob, "answer"))
	bob.awaitDirectNote()
	answer := bob.wantDirectNotes("answer")[0]
	if !answer.Answer || answer.From != "ann" || string(answer.List) != "ann's list" || !slices.Equal(answer.Conversation, bob.room) {
		t.Errorf("the answer is %v", answer)
	}
	cem.wantDirectNotes()
	laptop.wantDirectNotes()
	remove := &wire.Request{DirectNotes: &wire.GetDirectNotes{Delete: []int64{answer.At}}}
	laptop.must(remove)
	bob.wantDirectNotes("answer")
	bob.must(remove)
	bob.wantDirectNotes()

	bob.must(bob.directRequest(ann, 0, ""))
	ann.wantDirectNotes()
	ann.must(ann.directAnswer(bob, "after the withdrawal"))
	bob.wantDirectNotes()

	bob.refused(bob.directRequest(ann, 0, "without a message"), parley.BadRequest)
	bob.refused(bob.directRequest(ann, seq, string(make([]byte, userfile.NoteSizeMax+1))), parley.TooLarge)
}

func TestDirectNotesOfOneSenderAreLimited(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, _ := groupDevices(t, n)
	seq := writeAndLeave(ann, bob)
	bob.must(bob.directRequest(ann, seq, "request"))
	var want []string
	for i := range userfile.SenderNotesMax {
		want = append(want, fmt.Sprint(i))
		ann.must(ann.directAnswer(bob, want[i]))
	}
	ann.refused(ann.directAnswer(bob, "one too many"), parley.OverQuota)
	bob.wantDirectNotes(want...)
	if files := bob.must(&wire.Request{ListUserFiles: &wire.ListUserFiles{}}).UserFiles; files.Used != 0 || len(files.Files) != 0 {
		t.Errorf("the notes count as user files: %v", files)
	}

	// The answers for a device that has logged out make way for those of the next one.
	bob.must(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}})
	next := connectGroupDevice(t, n, "bob", 2)
	next.room = bob.room
	next.must(next.directRequest(ann, seq, "request"))
	next.wantDirectNotes()
	ann.must(ann.directAnswer(next, "answer"))
	next.wantDirectNotes("answer")
}

// A request gets the same reply whether or not it is permitted, however many its sender has stored.
func TestDirectRequestsAreNeverOverQuota(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, _ := groupDevices(t, n)
	seq := writeAndLeave(ann, bob)
	data := string(make([]byte, userfile.NoteSizeMax))
	for i := range byte(userfile.SenderNoteBytesMax/userfile.NoteSizeMax + 1) {
		device := connectGroupDevice(t, n, "bob", 2+i)
		device.room = bob.room
		device.must(device.directRequest(ann, seq, data))
		device.must(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}})
		_ = device.conn.Close()
	}
	ann.wantDirectNotes(slices.Repeat([]string{data}, userfile.ConversationRequestsMax)...)
}

func TestDirectNotesAreChargedByTheirSize(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, _ := groupDevices(t, n)
	seq := writeAndLeave(ann, bob)
	bob.must(bob.directRequest(ann, seq, "request"))
	for range 4 {
		ann.must(ann.directAnswer(bob, string(make([]byte, userfile.NoteSizeMax))))
	}
	for range 800 { // within the burst, if only notes counted
		if m := bob.ask(&wire.Request{DirectNotes: &wire.GetDirectNotes{}}); m.DirectNotes == nil {
			if code := parley.Code(m.GetError().GetCode()); code != parley.Overloaded {
				t.Errorf("the reply is %v, want overloaded", m)
			}
			return
		}
	}
	t.Error("100 MiB were read without a rate limit")
}

func TestDirectNotesEndWithTheirPermission(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, dir, nil)
	admin := chat.Admin{Service: n.service}
	endings := map[string]func(author, member *groupDevice) error{
		"author-blocks": func(author, member *groupDevice) error {
			author.must(&wire.Request{Block: &wire.Block{User: member.user}})
			return nil
		},
		"member-blocks": func(author, member *groupDevice) error {
			member.must(&wire.Request{Block: &wire.Block{User: author.user}})
			return nil
		},
		"member-leaves": func(_, member *groupDevice) error {
			member.must(member.changeMembers(nil, []string{member.user}))
			return nil
		},
		"ban": func(author, _ *groupDevice) error {
			users, err := chat.DirectoryOf(n.service).Find(t.Context(), 0, author.user)
			if err != nil {
				return err
			}
			return admin.Ban(t.Context(), parley.ConversationID(author.room), users[0], true)
		},
		"deletion": func(author, _ *groupDevice) error {
			return admin.Delete(t.Context(), parley.ConversationID(author.room))
		},
	}
	for name, end := range endings {
		author, member := connectGroupDevice(t, n, name+"-author", 1), connectGroupDevice(t, n, name+"-member", 1)
		seq := writeAndLeave(author, member)
		member.must(member.directRequest(author, seq, "request"))
		author.must(author.directAnswer(member, "answer"))
		member.wantDirectNotes("answer")
		if err := end(author, member); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		author.must(author.directAnswer(member, "later answer"))
		member.must(member.directRequest(author, seq, "later request"))
		author.wantDirectNotes()
		member.wantDirectNotes()
	}
	if left, err := filepath.Glob(filepath.Join(dir, "media", "notes", "*", "*")); err != nil || len(left) > 0 {
		t.Errorf("still stored: %v, %v", left, err)
	}
}

func TestDirectNotesAcrossSplitsAndFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startRESTWorld(t, 3)
	var all []*groupDevice
	for _, user := range w.users {
		all = append(all, connectGroupDevice(t, w.nodes[0], user, 1))
	}
	seq := writeAndLeave(all[0], all[1:]...)
	room := all[0].room
	all[1].must(all[1].directRequest(all[0], seq, "before"))
	w.splitInThirds()
	leader, _ := w.shardLeader(0)
	w.kill(leader)
	for i, user := range w.users {
		all[i] = connectGroupDevice(t, w.nodes[(leader+1+i%2)%3], user, 1)
		all[i].room = room
	}
	author := all[0]
	// An election can lose a hint, so send repeats its requests until one arrives. It returns the recipient's notes.
	send := func(from, to *groupDevice, requests ...*wire.Request) (notes []*wire.DirectNote) {
		t.Helper()
		testenv.Eventually(t, "the hint", func() bool {
			for _, q := range requests {
				from.must(q)
			}
			notes = to.must(&wire.Request{DirectNotes: &wire.GetDirectNotes{}}).DirectNotes.Notes
			return slices.ContainsFunc(to.told, func(m *wire.ServerMessage) bool { return m.ReplyTo == 0 && m.DirectNotes != nil })
		})
		return notes
	}
	withdraw := all[2].directRequest(author, 0, "") // an unchanged request causes no hint
	send(all[2], author, withdraw, all[2].directRequest(author, seq, "after"))
	author.wantDirectNotes("before", "after")
	for _, member := range all[1:] {
		answers := send(author, member, author.directAnswer(member, member.user)) // each retry is stored again
		if len(answers) == 0 || slices.ContainsFunc(answers, func(n *wire.DirectNote) bool {
			return string(n.Data) != member.user || string(n.List) != author.user+"'s list"
		}) {
			t.Errorf("the answers are %v", answers)
		}
	}
	w.must(w.key, "DELETE /v1/admin/users/"+author.user, "", nil)
	all[1].wantDirectNotes()
}
