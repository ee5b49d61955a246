package wire

import (
	"bytes"
	"maps"
)

// withSearchRequests adds the requests for search, forwarded files, streamed replies and shared history.
func withSearchRequests(all map[string]*Request) map[string]*Request {
	other := bytes.Repeat([]byte{0x3c}, 16)
	maps.Copy(all, map[string]*Request{
		"search_kinds": {Id: 142, SearchMessages: &SearchMessages{Kinds: []Kind{Kind_KIND_IMAGE, Kind_KIND_VIDEO}}},
		"search_messages": {Id: 77, SearchMessages: &SearchMessages{
			Query: `grüße "from Köln"`, Conversation: conversation, Sender: "bob", Kind: Kind_KIND_TEXT,
			Since: at - 1, Until: at + 1, Cursor: []byte{1, 2}, Limit: 30, Archive: true,
		}},
		"forward_file":   {Id: 78, ForwardFile: &ForwardFile{Conversation: conversation, Source: other, Media: bytes.Repeat([]byte{7}, 16)}},
		"send_streaming": {Id: 79, Send: &Send{Conversation: conversation, Stream: 9, Number: 1, Kind: Kind_KIND_TEXT, Streaming: true}},
		"append_text":    {Id: 80, AppendText: &AppendText{Conversation: conversation, Seq: 44, Offset: 4, Text: "ße"}},
		"finish_text":    {Id: 81, FinishText: &FinishText{Conversation: conversation, Seq: 44, Text: "Grüße"}},
		"stop_text":      {Id: 82, StopText: &StopText{Conversation: conversation, Seq: 44}},
		"get_text":       {Id: 83, GetText: &GetText{Conversation: conversation, Seq: 44}},
		"create_open":    {Id: 84, Create: &Create{Title: "Ticket", OpenHistory: true}},
		"add_sharing":    {Id: 85, ChangeMembers: &ChangeMembers{Conversation: conversation, Add: []string{"bob"}, ShareHistory: true}},
	})
	return all
}

// withSearchMessages adds the replies and hints that go with those requests.
func withSearchMessages(all map[string]*ServerMessage) map[string]*ServerMessage {
	found := &Message{Conversation: conversation, Seq: 41, From: "bob", Kind: Kind_KIND_TEXT, At: at, Text: "Grüße"}
	maps.Copy(all, map[string]*ServerMessage{
		"search_page_reached": {ReplyTo: 142, SearchPage: &SearchPage{Reached: 1 << 50}},
		"search_page": {ReplyTo: 77, SearchPage: &SearchPage{
			Hits:   []*Hit{{Message: found, Text: "Grüße", Ranges: []uint32{0, 5}}},
			Cursor: []byte{1, 3}, Encrypted: [][]byte{conversation}, Archived: true, Unavailable: true,
		}},
		"appended":          {ReplyTo: 80, Appended: &Appended{Size: 7, Stop: true}},
		"text_part":         {TextPart: &TextPart{Conversation: conversation, Seq: 44, Offset: 4, Text: "ße"}},
		"message_streaming": {Message: &Message{Conversation: conversation, Seq: 44, From: "bob", Kind: Kind_KIND_TEXT, At: at, Streaming: true}},
		"state_deleted":     {State: &State{Conversation: conversation, Version: 9, Changed: at, Left: true, Deleted: true}},
		"profile_metadata":  {ReplyTo: 86, Profiles: &Profiles{Profiles: []*Profile{{User: "ann", Metadata: `{"plan":"pro"}`}}}},

		"welcome_cannot_set_name": {Welcome: &Welcome{User: "ann", CannotSetName: true}},
	})
	return all
}
