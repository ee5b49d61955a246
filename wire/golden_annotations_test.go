package wire

import (
	"maps"
	"testing"

	"github.com/parleychat/parley"
)

func withAnnotationRequests(all map[string]*Request) map[string]*Request {
	const vote = AnnotationType_ANNOTATION_VOTE
	maps.Copy(all, map[string]*Request{
		"annotate":              {Id: 99, Annotate: &Annotate{Conversation: conversation, Seq: 41, Type: vote, Value: []byte{2, 0}}},
		"annotate_data":         {Id: 100, Annotate: &Annotate{Conversation: conversation, Seq: 41, Type: vote, Data: []byte("ciphertext")}},
		"pinned_messages":       {Id: 101, PinnedMessages: &GetPinnedMessages{Conversation: conversation, Cursor: 2}},
		"voters":                {Id: 102, Voters: &GetVoters{Conversation: conversation, Seq: 41, Option: 1, Cursor: []byte{1}, Limit: 20}},
		"group_log_annotations": {Id: 103, GroupLog: &GetGroupLog{Conversation: conversation, Annotations: true}},

		"thread":        {Id: 104, Thread: &GetThread{Conversation: conversation, Root: 41, From: 42, To: 90, Backward: true, Limit: 20}},
		"threads":       {Id: 105, Threads: &GetThreads{Conversation: conversation, Cursor: 90, Limit: 20}},
		"follow_thread": {Id: 106, FollowThread: &FollowThread{Conversation: conversation, Root: 41, Off: true}},
		"call_check":    {Id: 141, Call: &Call{Conversation: conversation, Busy: true, Keyless: true}},
		"call": {Id: 120, Call: &Call{
			Conversation: conversation, Seq: 41, Action: CallAction_CALL_ACTION_START, Video: true, Follows: 40,
		}},
		"send_thread": {Id: 107, Send: &Send{Conversation: conversation, Kind: Kind_KIND_TEXT, Text: "Yes", Thread: 41, ThreadOnly: true}},
		"acknowledge_threads": {Id: 108, Acknowledge: &Acknowledge{Marks: []*Mark{
			{Conversation: conversation, Read: 42, Thread: 41},
			{Conversation: conversation, Read: 43, TimelineOnly: true},
			{Conversation: conversation, Read: 44, AllThreads: true},
		}}},
	})
	return all
}

func withAnnotationMessages(all map[string]*ServerMessage) map[string]*ServerMessage {
	const vote = AnnotationType_ANNOTATION_VOTE
	summary := &ThreadSummary{Replies: 2, Last: 43, LastAt: at, Authors: []string{"bob"}, Following: true}
	root := &Message{Seq: 41, Text: "Lunch?", Annotations: []*Annotation{
		{Type: AnnotationType_ANNOTATION_PIN, Value: []byte{1}},
		{Type: AnnotationType_ANNOTATION_THREAD, Value: []byte{1}, Thread: summary},
	}}
	maps.Copy(all, map[string]*ServerMessage{
		"message_list": {ReplyTo: 1, MessageList: &MessageList{Conversation: conversation, Version: 57, Messages: []*Message{root}, Cursor: 40}},
		"voters":       {ReplyTo: 1, Voters: &Voters{Users: []string{"bob"}, Cursor: []byte{1}}},
		"event_pinned": {Message: &Message{Seq: 44, Kind: Kind_KIND_SYSTEM, Event: &Event{Type: EventType_EVENT_PINNED, Seq: 41}}},
		"amendment_vote": {Amendment: &Amendment{Seq: 41, Own: vote, Annotations: []*Annotation{
			{Type: vote, Count: 1, Tallies: []*Tally{{}, {Count: 1, Users: []string{"bob"}}}, Mine: []byte{2, 0}},
		}}},
		"amendment_encrypted_vote": {Amendment: &Amendment{Seq: 41, Annotations: []*Annotation{
			{Type: vote, Count: 1, Encrypted: []*EncryptedValue{{User: "bob", Digest: []byte("digest-of-a-vote")}}, Incomplete: true},
		}}},
		"amendment_reply":  {Amendment: &Amendment{Seq: 42, Deleted: true, Thread: 41}},
		"badge_threads":    {ReplyTo: 1, Badge: &Badge{Threads: 2}},
		"badge_total":      {ReplyTo: 1, Badge: &Badge{Unread: 1, Threads: 2, Total: 5}},
		"badge_blocked":    {ReplyTo: 1, Badge: &Badge{Unread: 3, UnreadBlocked: 2}},
		"state_blocked":    {State: &State{UnreadBlocked: 2}},
		"state_call":       {State: &State{Call: 41}},
		"call_status_busy": {ReplyTo: 141, CallStatus: &CallStatus{Busy: true, Moving: true}},
		"call_status": {ReplyTo: 1, CallStatus: &CallStatus{
			Seq: 41, Value: []byte{1}, RingMs: 45000, Url: "wss://a.example", Token: "t",
		}},
		"message_moderated":   {Message: &Message{Seq: 42, Deleted: true, Moderated: true}},
		"amendment_moderated": {Amendment: &Amendment{Seq: 42, Deleted: true, Moderated: true}},
		"state_thread_mentions": {State: &State{
			Mentions: 1, Controls: &Controls{FollowThreads: true},
			Threads: []*UnreadThread{{Root: 41, First: 42, Last: 42, Unread: 1, Mentions: 1}},
		}},
		"state_threads": {State: &State{
			Conversation: conversation, Pins: []uint64{300, 41}, Threads: []*UnreadThread{{Root: 41, First: 42, Last: 43, Unread: 2}},
		}},
		"thread_page": {ReplyTo: 1, ThreadPage: &ThreadPage{
			Conversation: conversation, Version: 57, Root: root, Summary: summary, More: true,
			Replies: []*Message{{Seq: 42, Text: "Yes", Thread: 41, ThreadOnly: true}},
		}},
	})
	return all
}

func archivedPollSample() *ArchiveMessage {
	return &ArchiveMessage{
		Content:     &Content{Thread: 41, ThreadDigest: []byte("d"), ThreadOnly: true},
		Annotations: []*ArchiveAmendment{{Content: &Content{Type: ContentType_CONTENT_VOTE}, At: 7}},
	}
}

func TestArchivedPollGolden(t *testing.T) {
	b, err := archivedPollSample().MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	if want := "\x2a\x0a\x88\x01\x29\x92\x01\x01d\x98\x01\x01" + "\x4a\x06\x1a\x02\x08\x04\x20\x07"; string(b) != want {
		t.Errorf("got %q, want %q", b, want)
	}
}

func responseSamples() (*Note, *ArchiveAmendment) {
	return &Note{WantResponses: []*Span{{From: 40, To: 42}}}, &ArchiveAmendment{Audience: []byte("a")}
}

func TestResentResponsesGolden(t *testing.T) {
	request, vote := responseSamples()
	if b, err := request.MarshalVT(); err != nil || string(b) != "\x42\x04\x08\x28\x10\x2a" {
		t.Errorf("the request is %q, %v", b, err)
	}
	if b, err := vote.MarshalVT(); err != nil || string(b) != "\x2a\x01a" {
		t.Errorf("the vote is %q, %v", b, err)
	}
}

func TestAnnotationsHaveTheStoredNumbers(t *testing.T) {
	for sent, stored := range map[AnnotationType]parley.AnnotationType{
		AnnotationType_ANNOTATION_PIN:         parley.AnnotationPin,
		AnnotationType_ANNOTATION_VOTE:        parley.AnnotationVote,
		AnnotationType_ANNOTATION_CLOSED:      parley.AnnotationPollClosed,
		AnnotationType_ANNOTATION_THREAD:      parley.AnnotationThread,
		AnnotationType_ANNOTATION_CALL:        parley.AnnotationCall,
		AnnotationType_ANNOTATION_CALL_ANSWER: parley.AnnotationCallAnswer,
	} {
		if int(sent) != int(stored) {
			t.Errorf("%v is %d, and is stored as %d", sent, sent, stored)
		}
	}
}
