package rest

import (
	"reflect"
	"testing"

	"github.com/parleychat/parley"
)

func TestErasureContinuesInThePhaseOfItsCursor(t *testing.T) {
	at := progress{conversation: parley.ConversationID{1}, seq: 1025}
	search := &noticeSearch{[]byte{7, 8}, at}
	got, steps, err := erasureCursorOf(&eraseInput{Messages: true, OldNotices: true, Cursor: search.cursor()})
	if err != nil || !reflect.DeepEqual(got, search) || steps != (progress{}) {
		t.Errorf("during the search: %+v, %+v, %v", got, steps, err)
	}
	got, steps, err = erasureCursorOf(&eraseInput{Messages: true, OldNotices: true, Cursor: at.text()})
	if err != nil || got != nil || steps != at {
		t.Errorf("after the search: %+v, %+v, %v", got, steps, err)
	}
	if _, _, err := erasureCursorOf(&eraseInput{Cursor: search.cursor()}); err == nil {
		t.Error("an erasure that keeps messages accepts the cursor of a search")
	}
}
