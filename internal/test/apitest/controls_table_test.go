package apitest

import (
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

// needs lists every request and route that changes something, under the permission that its example needs.
// No control refuses those under "read", or a request that only reads.
var needs = map[string]string{
	"send": "send typing stop_text append_text finish_text " +
		"send-message post-message send-as start-reply show-typing append-reply finish-reply",
	"attach":          "upload forward_file upload-media forward-media",
	"react":           "annotate react take-back-reaction react-as unreact-as vote vote-as",
	"pin":             "pin-message unpin-message",
	"close_poll":      "close-poll", // no override withholds it
	"call":            "call",
	"edit":            "edit edit-message",
	"add_members":     "change_members add-members",
	"invite":          "invite",
	"describe":        "rename describe describe-conversation",
	"remove_members":  "remove-member",
	"set_roles":       "set_role set-role",
	"silence":         "silence unsilence",
	"set_permissions": "control",
	"read": `acknowledge create prefer set_profile join report revoke_device delete take_back_invite block set_push
		get_user_file put_user_file delete_user_files set_device_list publish_keys claim_keys commit send_note send_direct_note
		withdraw_device follow_thread end-call join-room ban-from-room unban-from-room
		admin-add-members admin-remove-member admin-set-role ban close-report create-conversation create-conversation-as
		create-stream create-token delete-any-message delete-conversation delete-message edit-any-message erase-user import-messages
		import-changes import-users mark mark-as prefer-as reinstate-user remove-push-address reopen-report replay-consumer revoke-device
		revoke-user-device revoke-user-devices set-controls set-profile set-push-address silence-member suspend-user suspend-user-with
		take-back-invitation unban unblock unsilence-member update-conversation upload-as upload-picture set-hold release-hold
		admin-pin-message admin-unpin-message admin-close-poll follow-thread unfollow-thread preview-link admin-preview-link
		hide-as import-deletion import-poll-totals set-privacy-as`,
}

func permissionOf(t *testing.T, name string, e effect) string {
	t.Helper()
	for permission, list := range needs {
		if slices.Contains(strings.Fields(list), name) {
			return permission
		}
	}
	if e != reads {
		t.Errorf("needs has no row for %s", name)
	}
	return "read"
}

// restriction is a control, and the permissions that it withholds from the owner and the admin of a world.
type restriction struct {
	name, code string
	impose     func(w *world)
	withholds  func(permission string) bool
}

func restrictions() []restriction {
	everything := func(p string) bool { return p != "read" }
	all := []restriction{
		{"freeze", "frozen", func(w *world) { w.must("PATCH "+w.group.admin("controls"), object{"frozen": true}) }, everything},
		{"silence", "silenced", func(w *world) {
			for _, u := range names(w.ann, w.bob) {
				w.must("PUT "+w.group.admin("members", u, "silence"), object{"until": farFuture})
			}
		}, everything},
	}
	for p := parley.MaySend; p <= parley.MayPin; p++ {
		if name := p.String(); needs[name] != "" && p.Overridable() {
			all = append(all, restriction{name, "not_allowed",
				func(w *world) {
					w.must("PATCH "+w.group.admin("controls"), object{"permissions": object{name: "nobody"}})
				},
				func(other string) bool {
					return other == name || (name == "send" && (other == "attach" || other == "edit")) || (name == "describe" && other == "pin")
				},
			})
		}
	}
	return all
}

func TestEveryRequestUnderEachControl(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	routes, all := loadRoutes(b), restrictions()
	inParallel(t, len(all), func(i int) string { return all[i].name }, func(t *testing.T, i int) {
		x := all[i]
		var w *world
		renew := func() {
			w = newWorld(b.in(t), routes)
			w.sockets[0].numbers[w.group] = 2
			x.impose(w)
		}
		renew()
		try := func(name string, e effect, send func() string) {
			refused := x.withholds(permissionOf(t, name, e))
			if !refused && x.code == "not_allowed" { // TestStateSaysWhatIsAccepted has what an override leaves
				return
			}
			code := send()
			replyEnded := code == "too_late" && (strings.HasSuffix(name, "_text") || strings.HasSuffix(name, "-reply"))
			if (code == x.code) != refused && !replyEnded {
				t.Errorf("%s got %q; want it refused with %s: %t", name, code, x.code, refused)
			}
			if e == removes && code == "" {
				renew()
			}
		}
		for n, e := range socketExamples(w, w.sockets[0]) {
			try(string(typeOf(e.request).Name()), e.effect, func() string {
				m, err := w.sockets[0].try(socketExamples(w, w.sockets[0])[n].request)
				if e.request.RevokeDevice == nil { // which closes the session
					check(t, err)
				}
				return m.GetError().GetName()
			})
		}
		for _, r := range routes {
			try(r.OperationID, r.effect(), func() string {
				got := r.send(r.request(w), w.backend, w.ann)
				if r.OperationID == "send-as" || r.OperationID == "import-messages" {
					return got.text("messages.0.problem.name")
				}
				return got.code()
			})
		}
	})
}
