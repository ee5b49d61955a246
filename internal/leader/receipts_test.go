package leader

import (
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

func TestWhoseReceiptsAreDeferred(t *testing.T) {
	names := []string{"ann", "bob", "cem", "dan", "eve", "fay"}
	const earlier, latest, reader = 0, 2, 3
	for size, want := range map[int][]string{5: nil, 6: {"ann", "bob", "eve", "fay"}} {
		h := open(t, Options{}, chat.Options{}, append(names[:size:size], names[reader])...) // the reader has two devices
		group := h.ask(0, &wire.Request{Create: &wire.Create{Title: "team", Members: names[1:size]}}).GetState().GetConversation()
		h.ask(earlier, h.text(earlier, group, 1, "first"))
		seq := h.ask(latest, h.text(latest, group, 1, "second")).Sent.GetSeq()
		h.ask(reader, &wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: group, Read: seq}}}})
		h.sockets.await(t, latest+1, func(told []*wire.ServerMessage) bool {
			return slices.ContainsFunc(told, func(m *wire.ServerMessage) bool { return m.Marks.GetRead() == seq })
		})
		var got []string
		h.sockets.mu.Lock()
		for i, name := range names[:size] {
			if slices.Contains(h.sockets.deferred, h.users[i].User) {
				got = append(got, name)
			}
		}
		h.sockets.mu.Unlock()
		if !slices.Equal(got, want) {
			t.Errorf("in a group of %d, pushes to %v were deferred, want %v", size, got, want)
		}
	}
}
