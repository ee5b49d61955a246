package rest

import (
	"fmt"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// MessageList is a page of selected messages of one conversation.
type MessageList struct {
	Version  uint64    `json:"version" doc:"Version of the conversation. See list-amendments."`
	Messages []Message `json:"messages" nullable:"false"`
	Cursor   string    `json:"cursor,omitempty" doc:"Continues the list, also after an empty page. Absent on the last page."`
}

var errListCursor = fmt.Errorf("%w: invalid cursor; use one returned by this endpoint", parley.BadRequest)

func listCursorOf(text string) (uint64, error) {
	cursor, err := strconv.ParseUint(text, 10, 64)
	if err != nil && text != "" {
		return 0, errListCursor
	}
	return cursor, nil
}

func (a *API) messageList(list *chat.MessageList) MessageList {
	out := MessageList{Version: uint64(list.Version), Messages: a.eachMessage(list.Messages)}
	if list.Cursor != 0 {
		out.Cursor = strconv.FormatUint(list.Cursor, 10)
	}
	return out
}

func (a *API) eachMessage(list []parley.Message) []Message {
	out := make([]Message, len(list))
	for i := range list {
		out[i] = a.message(&list[i])
	}
	return out
}
