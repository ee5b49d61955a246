package wire

func withBatchRequests(all map[string]*Request) map[string]*Request {
	all["history_timeline"] = &Request{Id: 130, History: &History{Conversation: conversation, Backward: true, TimelineLimit: 32}}
	all["search_members"] = &Request{Id: 131, SearchMembers: &SearchMembers{Query: "bob", Cursor: conversation}}
	all["read_batch"] = &Request{Id: 132, ReadBatch: &ReadBatch{Reads: []*Read{
		{History: &History{Conversation: conversation, From: 41}},
		{Members: &ListMembers{Conversation: conversation}},
		{Amendments: &GetAmendments{Conversation: conversation, Since: 7}},
	}}}
	return all
}

func withBatchMessages(all map[string]*ServerMessage) map[string]*ServerMessage {
	all["state_mentioned"] = &ServerMessage{ReplyTo: 129, State: &State{Conversation: conversation, Mentions: 2, MentionedIn: []uint64{7, 41}}}
	all["page_timeline"] = &ServerMessage{ReplyTo: 130, Page: &Page{Conversation: conversation, From: 8, To: 41, Items: []*Item{
		{Withheld: &Withheld{From: 8, To: 41, Reason: Withheld_REPLIES, Roots: []uint64{7}}},
	}}}
	all["found_members"] = &ServerMessage{ReplyTo: 131, FoundMembers: &FoundMembers{
		Members: []*FoundMember{{Profile: &Profile{User: "bob"}, Conversation: conversation}}, Cursor: conversation,
	}}
	all["read_results"] = &ServerMessage{ReplyTo: 132, ReadResults: &ReadResults{Results: []*ReadResult{
		{Page: &Page{Conversation: conversation, From: 41, To: 40}},
		{Members: &Members{Members: []*Member{{User: "bob"}}}},
		{Amendments: &Amendments{Conversation: conversation, Version: 9}},
		{},
	}}}
	return all
}
