package e2eetest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// This file has the play's pins, polls and threads. Their threat model is in docs/reference/protocol-encrypted-features.md.

// shownPoll is a poll in the actor's protocol.
type shownPoll struct {
	Question string
	Voters   int
	Options  []struct {
		Text  string
		Count int
		Mine  bool
		Users []string
	}
}

// addPolls sends two polls to the group, so that votes and replies can be swapped. Each has a vote for each option, and a reply.
// The first is pinned, and its reply is thread-only.
func (p *play) addPolls(author *device, voters ...*device) {
	for i, question := range []string{"first", "second"} {
		author.do(nil, "sendPoll", p.group, question, []string{"a", "b"})
		poll := &truth{message: author.awaitText(p.group, question+"\n1. a\n2. b"), votes: make(map[string]int)}
		for j, v := range voters {
			v.awaitText(p.group, poll.Text)
			poll.votes[v.user] = (i + j) % 2
			v.do(nil, "vote", p.group, poll.Seq, []int{poll.votes[v.user]})
		}
		text := "reply to the " + question
		author.do(nil, "send", p.group, text, object{"thread": poll.Seq, "threadOnly": i == 0, "mentions": []string{"vic"}})
		p.truth[text] = &truth{message: author.awaitText(p.group, text), answers: poll}
		p.truth[poll.Text] = poll
		p.polls = append(p.polls, poll)
	}
	author.do(nil, "pinMessage", p.group, p.polls[0].Seq, true)
}

// isOnline reports whether the first sync has ended. Until then, a timeline shows only what the device holds.
func (v *device) isOnline() bool {
	var state struct{ Connection struct{ Status string } }
	return v.try(&state, "state") == nil && state.Connection.Status == "online"
}

// tryThread returns a root and its replies.
func (v *device) tryThread(c id, root uint64) ([]message, error) {
	var items []item
	if v.platform == goSDK {
		err := v.try(&items, "thread", c, root)
		return messagesOf(items), err
	}
	var timeline struct{ Rows []struct{ Message item } }
	err := v.try(&timeline, "firstTimeline", c, object{"thread": root})
	for _, row := range timeline.Rows {
		items = append(items, row.Message)
	}
	return messagesOf(items), errors.Join(err, v.try(nil, "threadSummary", c, root))
}

// useFeatures reads the first thread, the list of threads, the pinned messages, and who chose the pinned poll's first option.
func (p *play) useFeatures(s *performance) (err error) {
	v := s.victim
	var pinned []item
	var threads struct{ Roots []item }
	listed := v.try(&threads, "threads", p.group)
	s.thread, err = v.tryThread(p.group, p.polls[0].Seq)
	err = errors.Join(err, listed, v.try(&pinned, "pinnedMessages", p.group))
	s.roots, s.pinned = messagesOf(threads.Roots), messagesOf(pinned)
	s.views = append(s.views, s.thread, s.roots, s.pinned)
	for _, m := range s.pinned {
		if p.truth[m.Text] == p.polls[0] {
			var page struct{ Users []string }
			err = errors.Join(err, v.try(&page, "voters", p.group, m.Seq, 0))
			s.voters = page.Users
		}
	}
	return err
}

// checkFeatures checks that the thread has only its own replies, and the option only its own voters. Pins and summaries may be forged.
func (p *play) checkFeatures(s *performance) error {
	root := p.polls[0]
	err := root.checkVoters(0, s.voters)
	for _, m := range s.thread {
		if x := p.truth[m.Text]; x != nil && m.Seq != root.Seq {
			err = errors.Join(err, unless(x.Thread == root.Seq, "thread %d shows %+v", root.Seq, m))
		}
	}
	return err
}

// checkFeaturesComplete checks that without tampering useFeatures finds everything.
func (p *play) checkFeaturesComplete(s *performance) error {
	whole := len(s.thread) == 2 && s.thread[1].ThreadOnly && len(s.roots) == len(p.polls) && len(s.pinned) == 1 && len(s.voters) == 1
	return unless(whole, "%s has the thread %+v, roots %+v, pins %+v and voters %q", s.victim.name, s.thread, s.roots, s.pinned, s.voters)
}

// checkThread allows a reply to be moved to the timeline, and nowhere else.
func (x *truth) checkThread(m message) error {
	ok := (m.Thread == 0 && !m.ThreadOnly) || (m.Thread == x.Thread && m.ThreadOnly == x.ThreadOnly)
	return unless(ok, "the author chose thread %d, thread-only %t", x.Thread, x.ThreadOnly)
}

// checkRoot checks that no other message has taken the place of a reply's root.
func (p *play) checkRoot(m message, x *truth, view []message) error {
	for _, other := range view {
		if m.Thread > 0 && other.Seq == m.Thread && other.readable() && p.truth[other.Text] != x.answers {
			return fmt.Errorf("its root is shown as %q", other.Text)
		}
	}
	return nil
}

// checkPoll allows votes to be missing, and a preview to have no poll.
func (x *truth) checkPoll(shown shownPoll, preview bool) (err error) {
	if preview && shown.Question == "" {
		return nil
	}
	if shown.Question != x.Poll.Question || len(shown.Options) != len(x.Poll.Options) {
		return fmt.Errorf("the author has sent the poll %+v", x.Poll)
	}
	total := 0
	for i, o := range shown.Options {
		ok := o.Text == x.Poll.Options[i].Text && o.Count == len(o.Users) && (!o.Mine || x.votes["vic"] == i)
		err = cmp.Or(err, unless(ok, "option %d is forged", i), x.checkVoters(i, o.Users))
		total += o.Count
	}
	return cmp.Or(err, unless(shown.Voters == total, "it has %d voters and %d votes", shown.Voters, total))
}

func (x *truth) checkVoters(option int, users []string) error {
	for i, user := range users {
		choice, voted := x.votes[user]
		if !voted || choice != option || slices.Contains(users[:i], user) {
			return fmt.Errorf("option %d has the voters %q, and the votes are %v", option, users, x.votes)
		}
	}
	return nil
}
