package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// showThreadOf prints the thread that a message starts or belongs to.
func (s *chatSession) showThreadOf(ctx context.Context, seq parley.Seq) error {
	m, err := s.lookUp(ctx, seq)
	if err != nil {
		return err
	}
	return s.showThread(ctx, cmp.Or(m.Thread, seq), 0)
}

// follow starts or stops following the thread that a message starts or belongs to.
func (s *chatSession) follow(ctx context.Context, seq parley.Seq, following bool) error {
	m, err := s.lookUp(ctx, seq)
	if err != nil {
		return err
	}
	root := cmp.Or(m.Thread, seq)
	if err := s.c.FollowThread(ctx, s.open, root, following); err != nil {
		return err
	}
	if following {
		s.print(fmt.Sprint("* following thread ", root))
	} else {
		s.print(fmt.Sprint("* not following thread ", root))
	}
	return nil
}

// showThread prints a root and its replies after a sequence, and marks them as read.
func (s *chatSession) showThread(ctx context.Context, root, after parley.Seq) error {
	for first := true; first || after > 0; first = false {
		page, err := s.c.Thread(ctx, s.open, root, after)
		if err != nil {
			return err
		}
		if first && page.Root != nil {
			page.Replies = append([]client.Message{*page.Root}, page.Replies...)
		}
		if err := s.showListed(page.Replies...); err != nil {
			return err
		}
		after = page.Next
	}
	return s.c.MarkThreadRead(s.open, root, 0)
}

// showUnreadThreads prints the replies that opening a conversation marks as read.
func (s *chatSession) showUnreadThreads(v client.Conversation) error {
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	for _, t := range v.UnreadThreads {
		if err := s.showThread(ctx, t.Root, t.First-1); err != nil {
			return err
		}
	}
	return nil
}

func (s *chatSession) showThreads(ctx context.Context) error {
	var cursor uint64
	for total := 0; ; {
		roots, next, err := s.c.Threads(ctx, s.open, cursor)
		if err != nil {
			return err
		}
		if err := s.showListed(roots...); err != nil {
			return err
		}
		total, cursor = total+len(roots), next
		if next == 0 {
			s.print(fmt.Sprintf("* threads: %d", total))
			return nil
		}
	}
}

// chatThread says whether a message is a reply or a root.
func chatThread(m *client.Message) string {
	if m.Thread > 0 {
		return fmt.Sprintf(" (in thread %d)", m.Thread)
	}
	if n := m.Replies().Count; n > 0 {
		return fmt.Sprintf(" (replies: %d)", n)
	}
	return ""
}

func chatUnreadThreads(v client.Conversation) string {
	if len(v.UnreadThreads) == 0 {
		return ""
	}
	return fmt.Sprintf(" (unread threads: %d)", len(v.UnreadThreads))
}
