package e2eetest

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// awaitTotals waits until the device shows complete counts for a poll.
func (v *device) awaitTotals(c id, seq uint64, want string) {
	v.t.Helper()
	await(v.t, func() error {
		var page struct {
			Items []struct {
				Poll struct {
					Options    []struct{ Count int }
					Incomplete bool
				}
			}
		}
		if err := v.try(&page, "history", c, object{"before": seq + 1, "limit": 1}); err != nil {
			return err
		}
		shown := len(page.Items) == 1 && !page.Items[0].Poll.Incomplete && fmt.Sprint(page.Items[0].Poll.Options) == want
		return unless(shown, "%s shows %+v, want %s", v.name, page.Items, want)
	})
}

// Each SDK reads the other's votes, final counts and backups.
func TestPollsAcrossSDKs(t *testing.T) {
	testenv.LongOnly(t)
	d := deploy(t, 1)
	voters := d.signIn("ann go", "bob node")
	c := voters[0].create(true, "bob")
	textOf := func(question string) string { return question + "\n1. a\n2. b" }
	poll := func(author *device, question string) uint64 {
		author.do(nil, "sendPoll", c, question, []string{"a", "b"})
		seq := author.awaitText(c, textOf(question)).Seq
		for _, v := range voters {
			v.do(nil, "vote", c, seq, []int{0})
			v.do(nil, "vote", c, seq, []int{1})
		}
		return seq
	}
	polls := []uint64{poll(voters[0], "saved")}
	codes := make(map[string]string)
	for _, v := range voters {
		v.awaitTotals(c, polls[0], "[{0} {2}]")
		var code string
		v.do(&code, "encryption.enableBackup")
		codes[v.user] = code
	}
	polls = append(polls, poll(voters[0], "open, so that its votes are resent"))
	for _, v := range voters {
		seq := poll(v, "resent by "+v.user)
		polls = append(polls, seq)
		v.do(nil, "closePoll", c, seq)
		v.do(nil, "send", c, "reply of "+v.user, object{"thread": seq, "threadOnly": true})
		for _, reader := range voters {
			reader.awaitText(c, "reply of "+v.user)
			m := reader.awaitText(c, textOf("resent by "+v.user))
			must(t, unless(len(m.Reactions) == 0, "%s shows votes as %v", reader.name, m.Reactions))
		}
	}
	for _, v := range d.signIn("ann node", "bob go") {
		v.do(nil, "encryption.restore", codes[v.user])
		for _, seq := range polls {
			v.awaitTotals(c, seq, "[{0} {2}]")
		}
		v.stop()
	}
}
