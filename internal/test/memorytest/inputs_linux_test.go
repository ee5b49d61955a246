package memorytest

import (
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// input is a load within the stated limits. All sessions are opened before any input is sent.
type input struct {
	name    string
	prepare func(*target) (send func())
}

var inputs = []input{
	{"headers", unfinishedHeaders},
	{"hellos", unfinishedHellos},
	{"fragments", unfinishedMessages},
	{"unread-history", func(s *target) func() { return unreadHistory(s, "history", 1600, 8) }},
	{"unread-page", func(s *target) func() { return unreadHistory(s, "page", 1200, 1) }},
	{"large-requests", largeRequests},
	{"rest-bodies", unfinishedBodies},
	{"rest-pages", unreadRESTPages},
	{"rest-lists", unreadRESTLists},
	{"large-sends", func(s *target) func() { return largeSends(s, "sender", 0) }},
	{"held-sends", func(s *target) func() { return largeSends(s, "replier", 1) }},
	{"streamed-replies", streamedReplies},
	{"conversations", manyConversations},
}

var (
	longText    = strings.Repeat("0123456789", 6000)
	escapedText = strings.Repeat("\x01", len(longText)) // six times as long in JSON
)

func unfinishedHeaders(s *target) func() {
	header := []byte("GET /ws HTTP/1.1\r\nHost: chat\r\n")
	for i := 0; len(header) < 32_000; i++ {
		header = fmt.Appendf(header, "%x:\r\n", i)
	}
	return func() { parallel(1000, func(int) { offer(s.dial(true), header) }) }
}

func unfinishedHellos(s *target) func() {
	const recordMax = 16 << 10
	hello := append([]byte{1, 0, 0xff, 0xff}, make([]byte, 4*recordMax-100)...)
	var records []byte
	for ; len(hello) > 0; hello = hello[min(len(hello), recordMax):] {
		n := min(len(hello), recordMax)
		records = append(append(records, 22, 3, 1, byte(n>>8), byte(n)), hello[:n]...)
	}
	return func() { parallel(2040, func(int) { offer(s.dial(false), records) }) }
}

func unfinishedMessages(s *target) func() {
	sessions := s.connectMany("fragments", 4000, 16)
	b := append(frame(wire.OpBinary, false, make([]byte, 33<<10)), frame(wire.OpContinuation, false, make([]byte, 30<<10))...)
	return func() { parallel(len(sessions), func(i int) { offer(sessions[i].conn, b[:len(b)-1]) }) }
}

// longHistory returns a conversation with a full page of history.
func longHistory(c *session, body string) []byte {
	conversation := c.create()
	for n := range uint32(5) {
		c.must(&wire.Request{Send: text(conversation, c.stream, n+1, body)})
	}
	return conversation
}

func unreadHistory(s *target, name string, count, pages int) func() {
	const devices = 16
	sessions := s.connectMany(name, count, devices)
	conversations := make([][]byte, count/devices)
	parallel(len(conversations), func(i int) { conversations[i] = longHistory(sessions[i*devices], longText) })
	return func() {
		for range pages {
			parallel(count, func(i int) {
				history := &wire.History{Conversation: conversations[i/devices], From: 1, To: 6}
				offer(sessions[i].conn, message(&wire.Request{Id: 1, History: history}))
			})
		}
	}
}

// largeRequests are for the workers' queue, and leave TLS with large buffers.
func largeRequests(s *target) func() {
	sessions := s.connectMany("large", 1000, 16)
	request := message(&wire.Request{Id: 1, Create: &wire.Create{Title: longText}})
	return func() {
		parallel(len(sessions), func(i int) {
			for range 4 {
				offer(sessions[i].conn, request)
			}
		})
	}
}

func unfinishedBodies(s *target) func() {
	return func() {
		parallel(256, func(i int) {
			head := s.restHead("POST /v1/conversations", fmt.Sprint("body", i/32)) + "Content-Length: 1048576\r\n\r\n"
			offer(s.dial(true), append([]byte(head), make([]byte, 1<<20-1)...))
		})
	}
}

func unreadRESTPages(s *target) func() {
	requests := make([]string, 8)
	for i := range requests {
		user := fmt.Sprint("reader", i)
		id := parley.ConversationID(longHistory(s.connect(user), escapedText))
		requests[i] = s.restHead("GET /v1/conversations/"+id.String()+"/messages", user) + "\r\n"
	}
	return func() { parallel(256, func(i int) { offer(s.dial(true), []byte(requests[i/32])) }) }
}

// unreadRESTLists have a hundred long previews each.
func unreadRESTLists(s *target) func() {
	requests := make([]string, 4)
	parallel(len(requests), func(i int) {
		user := fmt.Sprint("lister", i)
		c := s.connect(user)
		for n := range uint64(100) {
			c.must(&wire.Request{Send: text(c.create(), c.stream+n, 1, escapedText)})
		}
		requests[i] = s.restHead("GET /v1/conversations", user) + "\r\n"
	})
	return func() { parallel(128, func(i int) { offer(s.dial(true), []byte(requests[i/32])) }) }
}

// largeSends fill the heads. Those in a thread wait in a queue first.
func largeSends(s *target, name string, thread uint64) func() {
	return each(s.connectMany(name, 32, 1), func(c *session) func() {
		conversation := c.create()
		root := c.must(&wire.Request{Send: text(conversation, c.stream, 1, "root")}).GetSent().GetSeq()
		return func() {
			go drain(c.conn)
			for n := range uint32(100) {
				send := text(conversation, c.stream, n+2, longText)
				send.Thread = thread * root
				offer(c.conn, message(&wire.Request{Id: 1, Send: send}))
			}
		}
	})
}

func streamedReplies(s *target) func() {
	return each(s.connectMany("writer", 128, 1), func(c *session) func() {
		var parts []*wire.AppendText
		for n := range uint32(16) {
			send := text(c.create(), c.stream+uint64(n), 1, "")
			send.Streaming = true
			seq := c.must(&wire.Request{Send: send}).GetSent().GetSeq()
			parts = append(parts, &wire.AppendText{Conversation: send.Conversation, Seq: seq, Text: longText})
		}
		return func() {
			for _, part := range parts {
				_, _ = c.call(&wire.Request{AppendText: part}) // it may be refused
			}
		}
	})
}

// manyConversations fill the conversation cache.
func manyConversations(s *target) func() {
	create := &wire.Create{Title: "group", Metadata: `{"a":"` + longText[:2000] + `"}`}
	return each(s.connectMany("creator", 64, 1), func(c *session) func() {
		return func() {
			for range 500 {
				_, _ = c.call(&wire.Request{Create: create}) // it may be refused
			}
		}
	})
}

// each prepares an input of every session.
func each(sessions []*session, prepare func(*session) func()) func() {
	sends := make([]func(), len(sessions))
	parallel(len(sessions), func(i int) { sends[i] = prepare(sessions[i]) })
	return func() { parallel(len(sends), func(i int) { sends[i]() }) }
}

func drain(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }
