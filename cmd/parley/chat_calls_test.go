package main

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/chat/rules"
)

func TestChatDescribesCalls(t *testing.T) {
	for phase, want := range []string{"", " (ringing)", " (in progress)", " (missed)", " (declined)", " (ended after 2m5s)"} {
		m := client.Message{Extras: client.Extras{Card: `{"type":"call","key":"secret"}`}}
		if call := (rules.Call{Phase: rules.CallPhase(phase), Started: 1e6, Answered: 5e6, Ended: 130e6}); phase != 0 {
			m.Annotations = []client.Annotation{{Type: parley.AnnotationCall, Value: call.AppendTo(nil)}}
		}
		if got := chatCard(&m); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
