package e2eetest

import (
	"crypto/rand"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

// TestStolenAccountKey has a thief use bob's old account key after bob has replaced it, while two authors, one with each SDK,
// are offline. When they return, the server shows them only the thief's list. Bob's handover in the group log must outweigh that.
func TestStolenAccountKey(t *testing.T) {
	t.Parallel()
	d := deploy(t, 1)
	d.startHosts()
	t.Run("list", func(t *testing.T) { useStolenKey(d.lend(t), "1", false) })
	t.Run("handover", func(t *testing.T) { useStolenKey(d.lend(t), "2", true) })
}

func useStolenKey(d *deployment, suffix string, handOver bool) {
	defer strict.Check(d.t)
	t, bob := d.t, "bob"+suffix
	devices := d.signIn("ann"+suffix+" go", "cat"+suffix+" node", bob+" go", "dan"+suffix+" go")
	authors, phone, dan, server := devices[:2], devices[2], devices[3], d.observe(bob)
	var code string
	phone.do(&code, "encryption.enableBackup")
	c := authors[0].create(true, authors[1].user, bob, dan.user)
	var sent []message
	for _, v := range authors {
		text := rand.Text()
		await(t, func() error { return unless(v.progress(c).Encrypted, "%s does not know the group", v.name) })
		sent = append(sent, message{From: v.user, Text: text, Seq: v.say(c, text)})
		phone.awaitText(c, text)
	}
	for i, v := range authors {
		await(t, func() error {
			lacking := v.lacking(c, sent[i].Seq)
			return unless(len(lacking) == 0, "%s has no confirmation from %v", v.name, lacking)
		})
	}
	for _, v := range authors { // only now, because each must confirm the other's message
		v.verify(c, bob)
		v.network.setOffline(true)
	}
	phone.stop()

	restored := d.signIn(bob + " node")[0]
	restored.do(nil, "encryption.restore", code)
	restored.do(nil, "encryption.revokeDevice", phone.id)
	restored.confirm(dan, c)
	restored.network.setOffline(true)

	thief := d.signIn(bob + " go")[0]
	must(t, unless(forgeList(server, phone.records(), thief.id), "the phone has no account key"))
	thief.network.setOffline(false)
	await(t, func() error {
		return unless(thief.account().State == "linked", "the thief's device has not taken the list")
	})
	if handOver {
		thief.do(nil, "encryption.resetIdentity")
	}
	thief.confirm(dan, c)
	thief.awaitStates(c, sent, "waiting", "waiting")

	for _, v := range authors {
		v.network.setOffline(false)
	}
	thief.awaitStates(c, sent, "history", "history")
	for _, v := range authors {
		must(t, unless(!v.safety(c, bob).Verified, "%s shows %s as verified", v.name, bob))
		if s := v.status(c); !handOver { // anyone with a token can publish a new key, which causes a notice
			must(t, unless(slices.Contains(s.Unverified, thief.id), "%s takes the thief's device for signed: %+v", v.name, s))
		}
	}
	restored.network.setOffline(false)
	if !handOver { // the thief's new key unlinks it otherwise
		restored.awaitStates(c, sent, "readable", "readable")
	}
}

// confirm waits until a device has confirmed a new message. The status note that does so has its handovers too.
func (v *device) confirm(author *device, c id) {
	v.t.Helper()
	await(v.t, func() error { return unless(v.status(c).Authenticator != "", "%s has not joined", v.name) })
	seq := author.say(c, rand.Text())
	await(v.t, func() error {
		return unless(!slices.Contains(author.lacking(c, seq), v.user), "%s confirms nothing", v.name)
	})
}

func (v *device) lacking(c id, seq uint64) (users []string) {
	v.t.Helper()
	v.do(&users, "encryption.lacking", c, seq)
	return users
}
