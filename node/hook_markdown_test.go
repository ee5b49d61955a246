package node

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestHookSeesMarkdownAndKeepsAFailure(t *testing.T) {
	t.Parallel()
	m := startModerated(t, nil)
	ann, _, room := m.pair()
	q := ann.text(room, 1, "# Sent")
	q.Send.Markdown = true
	ann.gets(q, parley.OK)

	placeholder := ann.placeholder(room, 2)
	placeholder.Send.Markdown = true
	r := streamed{room, ann.gets(placeholder, parley.OK).Sent.Seq}
	end := r.finish("# Half")
	end.FinishText.Failed = true
	ann.gets(end, parley.OK)
	if reply := ann.stored(r); !reply.Failed {
		t.Errorf("the reply is %v, want it failed", reply)
	}
	ann.gets(r.edit("# Edited"), parley.OK)

	for _, call := range m.saw("# Sent", "", "# Half", "# Edited") {
		if call.Data["markdown"] != true {
			t.Errorf("the call %v lacks markdown", call)
		}
	}
}
