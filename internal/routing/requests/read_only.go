package requests

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// ForReaders reports whether a user can make a request with a token that is for reading only. It copies the allowed parts and
// compares the sizes, so it also refuses any type that is added later.
func ForReaders(q *wire.Request, user string) bool {
	allowed := wire.Request{
		Id: q.Id, Sync: q.Sync, State: q.State, List: q.List, Badge: q.Badge, Members: q.Members, LookAtInvite: q.LookAtInvite,
		History: q.History, FindSent: q.FindSent, Amendments: q.Amendments, Edits: q.Edits, GetText: q.GetText, Download: q.Download,
		PinnedMessages: q.PinnedMessages, Voters: q.Voters, Thread: q.Thread, Threads: q.Threads, SearchMessages: q.SearchMessages,
		Presence: q.Presence, Watch: q.Watch, Profiles: q.Profiles, SearchUsers: q.SearchUsers, Devices: q.Devices, Push: q.Push,
		ReadBatch: q.ReadBatch, SearchMembers: q.SearchMembers,

		Acknowledge: q.Acknowledge, Prefer: q.Prefer, FollowThread: q.FollowThread, SetPush: q.SetPush, Block: q.Block, Report: q.Report,
	}
	if join := q.Join; join != nil && (join.Code == "" || isChannel(invited(join.Code))) { // a group would show the user's name
		allowed.Join = join
	}
	if change := q.ChangeMembers; change != nil && isChannel(change.Conversation) && slices.Equal(change.Remove, []string{user}) {
		allowed.ChangeMembers = &wire.ChangeMembers{Conversation: change.Conversation, Remove: change.Remove}
	}
	return allowed.SizeVT() == q.SizeVT()
}

func isChannel(id []byte) bool {
	return len(id) == len(parley.ConversationID{}) && parley.ConversationID(id).IsChannel()
}
