package model

import "github.com/parleychat/parley/wire"

// This file has the REST forms of pins, polls and threads.

func putOrDelete(on bool, path string) *call {
	if on {
		return &call{method: "PUT", path: path}
	}
	return &call{method: "DELETE", path: path}
}

func annotateCall(q *wire.Annotate) *call {
	path := in(q.Conversation, "/messages/%d", q.Seq)
	if q.Type == typePin {
		return putOrDelete(len(q.Value) > 0, path+"/pin")
	}
	if q.Type == typeClosed {
		return &call{method: "POST", path: path + "/close-poll"}
	}
	options := []int{}
	for option := range 16 {
		if maskOf(q.Value)>>option&1 != 0 {
			options = append(options, option)
		}
	}
	return &call{method: "PUT", path: path + "/vote", body: object{"options": options}}
}

// markCall returns nil for what REST does not have: a mark without a scope, or one of a thread that reads nothing.
func markCall(m *wire.Mark) *call {
	body := object{"delivered": m.Delivered, "read": m.Read}
	switch {
	case m.Thread != 0 && m.Read != 0:
		body["thread"] = m.Thread
	case m.TimelineOnly:
		body["timeline_only"] = true
	case !m.AllThreads:
		return nil
	}
	return &call{method: "PUT", path: in(m.Conversation, "/marks"), body: body}
}

// annotationsJSON is a part of messageJSON.
type annotationsJSON struct {
	Pinned bool
	Poll   struct {
		Voters  uint32
		Closed  bool
		Options []struct {
			Count uint32
			Mine  bool
			Users []string
		}
	}
	Replies *struct {
		Count     uint32
		Last      uint64
		Authors   []string
		Following bool
	}
}

func (j *annotationsJSON) annotations() (all []*wire.Annotation) {
	if j.Pinned {
		all = append(all, &wire.Annotation{Type: typePin, Value: []byte{1}})
	}
	vote := &wire.Annotation{Type: typeVote, Count: j.Poll.Voters}
	for n, o := range j.Poll.Options {
		vote.Tallies = append(vote.Tallies, &wire.Tally{Count: o.Count, Users: o.Users})
		if o.Mine {
			vote.Mine = valueOf(maskOf(vote.Mine) | 1<<n)
		}
	}
	if vote.Count > 0 {
		all = append(all, vote)
	}
	if j.Poll.Closed {
		all = append(all, &wire.Annotation{Type: typeClosed, Value: []byte{1}})
	}
	if r := j.Replies; r != nil {
		summary := &wire.ThreadSummary{Replies: r.Count, Last: r.Last, Authors: r.Authors, Following: r.Following}
		all = append(all, &wire.Annotation{Type: typeThread, Value: []byte{1}, Thread: summary})
	}
	return all
}
