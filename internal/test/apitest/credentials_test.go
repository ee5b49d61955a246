package apitest

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// strength orders the credentials of each API, the weakest first.
type strength int

const (
	readOnlyToken strength = iota
	fullToken

	readOnlyModerator
	moderator
	apiKey
)

// access is a row of accessTable.
type access struct {
	weakest          strength
	scope            auth.Scope
	routes, requests string // operation IDs, and fields of wire.Request
}

// accessTable has the weakest credential for every route and request. It applies to the examples of a world, which act on
// what a full token has set up. TestReadOnlyTokenChangesNoRoleOrDevice has the cases that depend on the target.
var accessTable = []access{
	{
		weakest: readOnlyToken,
		routes: `badge download-media download-picture find-conversation get-conversation get-profile get-push-settings get-thread
			list-amendments list-conversations list-devices list-edits list-members list-messages list-pins list-profiles list-room-bans
			list-threads list-voters look-at-invitation search-messages search-users sync`,
		requests: `amendments badge devices download edits find_sent get_text history list look_at_invite members pinned_messages presence
			profiles push read_batch search_members search_messages search_users state sync thread threads voters watch`,
	},
	{
		weakest:  readOnlyToken, // a reader's own state
		routes:   `block follow-thread join-room mark prefer report unblock unfollow-thread`,
		requests: `acknowledge block follow_thread prefer report`,
	},
	{
		weakest: fullToken,
		routes: `add-members ban-from-room close-poll control create-conversation create-stream delete-message describe-conversation
			edit-message forward-media invite join list-invitations pin-message preview-link react remove-member remove-push-address
			revoke-device send-message set-profile set-push-address set-role silence take-back-invitation take-back-reaction
			unban-from-room unpin-message unsilence upload-media upload-picture vote`,
		requests: `annotate append_text call change_members claim_keys commit control create delete delete_user_files describe
			direct_notes edit finish_text forward_file get_device_lists get_user_file group group_log invite invites join list_user_files
			publish_keys put_user_file react rename revoke_device send send_direct_note send_note set_device_list set_profile set_push
			set_role silence stop_text take_back_invite typing upload withdraw_device`,
	},
	{weakest: readOnlyModerator, scope: auth.ScopeAudit, routes: `list-audit`},
	{
		weakest: readOnlyModerator, scope: auth.ScopeRead,
		routes: `admin-download-picture admin-get-thread admin-list-pins admin-list-profiles admin-list-threads admin-list-voters
			admin-search-messages admin-search-users download-any-media export-user get-stats inspect-cluster inspect-list
			inspect-messages inspect-user list-consumers list-events list-reports list-reports-about list-users search-user-messages
			get-usage list-message-versions export-conversation export-users`,
	},
	{
		weakest: readOnlyModerator, scope: auth.ScopeConversations,
		routes: `inspect-conversation list-all-conversations list-bans trace-message`,
	},
	{
		weakest: moderator, scope: auth.ScopeConversations,
		routes: `admin-add-members admin-remove-member admin-set-role ban delete-conversation set-controls silence-member unban
			unsilence-member update-conversation`,
	},
	{
		weakest: moderator, scope: auth.ScopeMessages,
		routes: `admin-close-poll admin-pin-message admin-unpin-message close-report delete-any-message reopen-report`,
	},
	{
		weakest: moderator, scope: auth.ScopeUsers,
		routes: `erase-user import-users reinstate-user revoke-user-device revoke-user-devices suspend-user suspend-user-with`,
	},
	{weakest: apiKey, scope: auth.ScopeConversations, routes: `create-conversation-as`},
	{
		weakest: apiKey, scope: auth.ScopeMessages,
		routes: `admin-preview-link append-reply edit-any-message end-call finish-reply import-messages list-imports mark-as post-message
			import-changes prefer-as react-as replay-consumer send-as show-typing start-reply unreact-as upload-as vote-as
			hide-as import-deletion import-poll-totals`,
	},
	{weakest: apiKey, scope: auth.ScopeTokens, routes: `create-token set-privacy-as`},
	{weakest: apiKey, scope: auth.ScopeHolds, routes: `set-hold release-hold`},
}

// rowsByName indexes accessTable by the names in one of its columns, which must be exactly those that exist.
func rowsByName(t *testing.T, column func(access) string, existing []string) map[string]access {
	t.Helper()
	rows := map[string]access{}
	for _, row := range accessTable {
		for name := range strings.FieldsSeq(column(row)) {
			if _, twice := rows[name]; twice || !slices.Contains(existing, name) {
				t.Fatalf("accessTable has %s twice, or it does not exist", name)
			}
			rows[name] = row
		}
	}
	for _, name := range existing {
		if _, listed := rows[name]; !listed {
			t.Fatalf("accessTable has no row for %s; add it with the weakest credential that may use it", name)
		}
	}
	return rows
}

// credential is a bearer token of some strength, which may lack one scope.
type credential struct {
	name, bearer string
	strength     strength
	lacks        auth.Scope
}

// refusal returns the error that the credential gets for a row, and words of its explanation. The code is empty if it is allowed.
func (c credential) refusal(row access) (code, words string) {
	switch {
	case c.bearer == "", (c.strength <= fullToken) != (row.weakest <= fullToken):
		return "bad_token", ""
	case c.lacks != "" && c.lacks == row.scope, c.strength < apiKey && row.scope == auth.ScopeHolds:
		return "not_allowed", "lacks the scope"
	case c.strength >= row.weakest:
		return "", ""
	case row.weakest == apiKey:
		return "not_allowed", "needs an API key"
	}
	return "not_allowed", "reading only"
}

// identityProvider serves its key, and returns its URL and a function that signs a moderator's ID token for tenant 1.
func identityProvider(t *testing.T) (issuer string, sign func(readOnly bool) string) {
	public, secret, err := ed25519.GenerateKey(nil)
	check(t, err)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			_, _ = fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"id","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
		} else {
			_, _ = fmt.Fprintf(w, `{"issuer":"%[1]s","jwks_uri":"%[1]s/keys"}`, "http://"+r.Host)
		}
	}))
	t.Cleanup(provider.Close)
	return provider.URL, func(readOnly bool) string {
		token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
			"iss": provider.URL, "aud": "console", "sub": "maya", "tenant": 1, "groups": "staff",
			"exp": time.Now().Add(time.Hour).Unix(), "parley_read_only": readOnly,
		})
		token.Header["kid"] = "id"
		signed, err := token.SignedString(secret)
		check(t, err)
		return signed
	}
}

// reader returns the user with a new read-only token.
func (b backend) reader(name string) user {
	b.t.Helper()
	request := object{"user": name, "read_only": true, "ttl": 3600 + unique.Add(1)}
	return user{caller{b.t, b.server, b.must("POST /admin/tokens", request).text("token")}, name}
}

// keysLackingOneScope returns an API key of tenant 1 for each scope, with all the others.
func keysLackingOneScope(b backend) (keys []credential) {
	all := append([]auth.Scope{auth.ScopeHolds}, auth.Scopes...)
	for _, lacks := range all {
		var scopes []string
		for _, s := range all {
			if s != lacks {
				scopes = append(scopes, string(s))
			}
		}
		name := "no-" + string(lacks)
		key, err := server.Run(b.t.Context(), "key", "create", name, "--data", b.server.Data, "--tenant", "1",
			"--scope", strings.Join(scopes, ","))
		check(b.t, err)
		keys = append(keys, credential{"the key " + name, key, apiKey, lacks})
	}
	last := caller{b.t, b.server, keys[len(keys)-1].bearer}
	testenv.Eventually(b.t, "the server to load the keys", func() bool { return last.call("GET /admin/reports", nil).code() != "bad_token" })
	return keys
}

// setUp returns what the stronger credentials have set up in a world.
func (w *world) setUp() string {
	export, group := w.get("/admin/users/"+w.ann.name+"/export"), w.get(w.group.admin())
	return fmt.Sprintln(
		export.get("user.devices.id"), export.get("user.devices.name"), export.get("user.devices.push_address"),
		string(w.ann.get("/profile").body), w.get("/admin/users/"+w.bob.name).get("suspended"),
		w.roles(w.group), w.roles(w.channel), group.get("title"), group.get("controls"), string(w.get(w.channel.admin("bans")).body),
		w.get(w.group.admin("messages")).get("messages"), w.ann.get(w.group.path("invitations")).get("invitations.code"),
	)
}

// credentialCheck tries weak credentials in a world.
type credentialCheck struct {
	*world
	secrets []string // that would give a stronger access
	before  string
}

func (x *credentialCheck) mustNotReveal(what, response string) {
	x.t.Helper()
	defer strict.Check(x.t)
	for _, s := range x.secrets {
		if strings.Contains(response, s) {
			x.t.Errorf("%s reveals %s", what, s)
		}
	}
}

// mustNotChange is also what keeps one wrong change from being reported for every later request.
func (x *credentialCheck) mustNotChange(what string) {
	x.t.Helper()
	if after := x.setUp(); after != x.before {
		x.t.Errorf("%s has changed\n%sto\n%s", what, x.before, after)
		x.before = after
	}
}

func (x *credentialCheck) tryRoutes(c credential, rows map[string]access) {
	defer strict.Check(x.t)
	as := caller{x.t, x.server, c.bearer}
	for _, r := range x.routes {
		code, words := c.refusal(rows[r.OperationID])
		if code == "" && c.strength != readOnlyToken && c.strength != readOnlyModerator {
			continue // it is meant to change things
		}
		got := r.send(r.request(x.world), backend{as}, user{caller: as})
		if code != "" && (got.code() != code || !strings.Contains(string(got.body), words)) {
			x.t.Errorf("with %s: %v; want %s with %q", c.name, got, code, words)
		}
		if code == "" && (got.code() == "bad_token" || strings.Contains(string(got.body), "reading only")) {
			x.t.Errorf("with %s: %v; want it allowed", c.name, got)
		}
		x.mustNotReveal(r.OperationID+" with "+c.name, string(got.body))
	}
	x.mustNotChange(c.name)
}

func (x *credentialCheck) tryRequests(reader user, protocol wire.Subprotocol, rows map[string]access) {
	defer strict.Check(x.t)
	s, err := reader.dial(client.DialOptions{Subprotocol: protocol, DeviceID: x.device})
	check(x.t, err)
	for _, e := range socketExamples(x.world, s) {
		name := string(typeOf(e.request).Name())
		got := s.call(e.request)
		refused := got.GetError().GetName() == "not_allowed" && strings.Contains(got.Error.Message, "reading only")
		if refused != (rows[name].weakest > readOnlyToken) {
			x.t.Errorf("%s with a read-only token: got %.300v", name, got)
		}
		x.mustNotReveal(name+" with a read-only token", got.String())
	}
	x.mustNotChange("a read-only session")
}

func TestEveryRouteAndRequestAgainstWeakerCredentials(t *testing.T) {
	t.Parallel()
	issuer, sign := identityProvider(t)
	b := newBackend(t, ownServer(t, "--issuer", issuer, "--audience", "chat", "--moderator-client-id", "console",
		"--moderators", "staff=read+messages+conversations+users+audit", "--user-search", "--events", "--stream-timeout", "1h",
		"--push-contact", "mailto:ops@example.com", "--push-allow", "127.0.0.1/32"))
	routes := loadRoutes(b)
	var operations, types []string
	for _, r := range routes {
		operations = append(operations, r.OperationID)
	}
	fields := (&wire.Request{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); f.Message() != nil {
			types = append(types, string(f.Name()))
		}
	}
	routeRows := rowsByName(t, func(row access) string { return row.routes }, operations)
	requestRows := rowsByName(t, func(row access) string { return row.requests }, types)

	w, address := newWorld(b, routes), webAddress()
	w.sockets[0].must(setPush(address))
	w.ann.must("PUT "+w.group.path("messages", w.seq, "follow"), nil) // the first follower gives a message an empty thread summary
	reader, readingModerator := b.reader(w.ann.name), caller{t, b.server, sign(true)}
	readingModerator.must("POST /admin/sign-in", nil)
	readingModerator.call("GET /admin/events?reader=warehouse", nil).fails("not_allowed", "reading only")
	x := &credentialCheck{w, []string{w.code, address.Address, w.ann.bearer, b.bearer}, w.setUp()}
	for _, protocol := range subprotocols {
		x.tryRequests(reader, protocol, requestRows)
	}
	for _, c := range append(keysLackingOneScope(b),
		credential{name: "no token"},
		credential{"a user's token", w.ann.bearer, fullToken, ""},
		credential{"a moderator's token", sign(false), moderator, auth.ScopeTokens},
		credential{"a read-only token", reader.bearer, readOnlyToken, ""},
		credential{"a moderator's read-only token", readingModerator.bearer, readOnlyModerator, auth.ScopeTokens},
	) {
		x.tryRoutes(c, routeRows)
		if c.bearer == "" || c.strength > fullToken {
			if _, err := (user{caller: caller{t, b.server, c.bearer}}).dial(client.DialOptions{}); err == nil {
				t.Errorf("%s opens a session", c.name)
			}
		}
	}
}

// deviceCheck has a user with a full and a read-only token.
type deviceCheck struct {
	backend
	ann, reader user
	overSocket  bool
}

func devicePath(id parley.DeviceID) string { return "/devices/" + parley.ConversationID(id).String() }

func (x *deviceCheck) connect(u user, id parley.DeviceID, name string) *socket {
	x.t.Helper()
	s, err := u.dial(client.DialOptions{DeviceID: id, Device: client.Device{Name: name}})
	check(x.t, err)
	return s
}

// push sets a device's address, or removes it if it is zero, and returns the name of the error.
func (x *deviceCheck) push(u user, id parley.DeviceID, a parley.PushAddress) string {
	x.t.Helper()
	switch {
	case x.overSocket:
		s := x.connect(u, id, "")
		defer func() { _ = s.conn.Close() }()
		return s.call(setPush(a)).GetError().GetName()
	case a.Provider == 0:
		return u.call("DELETE "+devicePath(id)+"/push", nil).code()
	}
	return u.call("PUT "+devicePath(id)+"/push", subscription(a)).code()
}

func (x *deviceCheck) leave(u user, c conversation) string {
	x.t.Helper()
	if x.overSocket {
		request := &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.bytes(), Remove: names(u)}}
		return u.connect(wire.Binary).call(request).GetError().GetName()
	}
	return u.call("DELETE "+c.path("members", u.name), nil).code()
}

// devices returns a field of each of the user's devices that has it.
func (x *deviceCheck) devices(field string) list {
	x.t.Helper()
	values, _ := x.get("/admin/users/" + x.ann.name + "/export").get("user.devices." + field).(list)
	return values
}

var phone, tablet = parley.DeviceID{0xf0}, parley.DeviceID{0xf1}

func (x *deviceCheck) addressOfAFullDevice() {
	address := webAddress()
	equal(x.t, "with the full token", x.push(x.ann, phone, address), "")
	x.connect(x.reader, phone, "")
	equal(x.t, "changing it", x.push(x.reader, phone, webAddress()), "not_allowed")
	equal(x.t, "removing it", x.push(x.reader, phone, parley.PushAddress{}), "not_allowed")
	equal(x.t, "taking it for another device", x.push(x.reader, tablet, address), "not_allowed")
	equal(x.t, "renewing it", x.push(x.reader, phone, address), "")
	equal(x.t, "changing it after that", x.push(x.reader, phone, webAddress()), "not_allowed")
	equal(x.t, "addresses", x.devices("push_address"), list{address.Address})
}

func (x *deviceCheck) addressOfItsOwnDevice() {
	address, later := webAddress(), x.backend.reader(x.ann.name)
	equal(x.t, "setting it", x.push(x.reader, phone, webAddress()), "")
	equal(x.t, "removing it", x.push(later, phone, parley.PushAddress{}), "")
	equal(x.t, "setting it again", x.push(later, phone, address), "")
	early := x.connect(x.reader, phone, "")
	equal(x.t, "shown address", early.must(&wire.Request{Push: &wire.GetPush{}}).PushSettings.Address, address.Address)
	x.connect(x.ann, phone, "")
	early.fails(setPush(webAddress()), "not_allowed")
	equal(x.t, "changing it after a full token", x.push(x.reader, phone, webAddress()), "not_allowed")
}

func (x *deviceCheck) labelAndTokenOfAFullDevice() {
	x.connect(x.ann, phone, "Phone")
	x.connect(x.reader, phone, "Other")
	equal(x.t, "names", x.devices("name"), list{"Phone"})
	x.must("DELETE /admin/users/"+x.ann.name+devicePath(phone), nil)
	x.ann.call("GET /profile", nil).fails("revoked")
}

func (x *deviceCheck) tokenAfterTheFullOneIsRevoked() {
	x.connect(x.ann, phone, "")
	x.connect(x.ann, tablet, "")
	x.must("DELETE /admin/users/"+x.ann.name+devicePath(tablet), nil)
	equal(x.t, "setting an address", x.push(x.reader, phone, webAddress()), "not_allowed")
	x.connect(x.reader, phone, "")
	later := x.backend.reader(x.ann.name)
	x.connect(later, phone, "")
	equal(x.t, "setting one after a login", x.push(later, phone, webAddress()), "not_allowed")
	x.must("DELETE /admin/users/"+x.ann.name+devicePath(phone), nil)
	later.call("GET /profile", nil).fails("revoked")
}

func (x *deviceCheck) evictionByItsOwnDevices() {
	address := webAddress()
	x.push(x.ann, phone, address)
	for i := range byte(17) {
		equal(x.t, "a further device", x.push(x.reader, parley.DeviceID{1 + i}, webAddress()), "")
	}
	addresses := x.devices("push_address")
	equal(x.t, "devices, and whether the phone is one", list{len(addresses), slices.Contains(addresses, any(address.Address))}, list{16, true})
}

func (x *deviceCheck) evictionByALaterFullDevice() {
	x.push(x.ann, phone, webAddress())
	for i := range byte(15) {
		x.push(x.reader, parley.DeviceID{1 + i}, webAddress())
	}
	later := x.user(x.ann.name)
	x.connect(later, tablet, "")
	equal(x.t, "a third full device", x.push(later, parley.DeviceID{0xf2}, webAddress()), "")
	ids := x.devices("id")
	for _, id := range []parley.DeviceID{phone, tablet, {0xf2}} {
		if !slices.Contains(ids, any(parley.ConversationID(id).String())) {
			x.t.Errorf("device %v is not among %v", id, ids)
		}
	}
	x.must("DELETE /admin/users/"+x.ann.name+"/devices", nil)
	x.ann.call("GET /profile", nil).fails("revoked")
}

func (x *deviceCheck) evictionWithoutRoom() {
	for i := range byte(16) {
		x.push(x.ann, parley.DeviceID{1 + i}, webAddress())
	}
	before := x.devices("id")
	x.connect(x.reader, phone, "").must(&wire.Request{Sync: &wire.Sync{}})
	equal(x.t, "a further device", x.push(x.reader, phone, webAddress()), "not_allowed")
	if after := x.devices("id"); !slices.Equal(after, before) {
		x.t.Errorf("the devices are %v, and were %v", after, before)
	}
}

func (x *deviceCheck) leavingAChannel() {
	bob, cem := x.user(x.ann.name+"-bob"), x.user(x.ann.name+"-cem")
	c := x.ann.channel(bob, cem)
	x.ann.must("PUT "+c.path("members", bob.name, "role"), object{"role": "admin"})
	for u, want := range map[user]string{x.reader: "not_allowed", x.backend.reader(bob.name): "not_allowed", x.backend.reader(cem.name): ""} {
		equal(x.t, u.name+" may leave", slices.Contains(u.get(c.path()).sorted("may"), "leave"), want == "")
		equal(x.t, u.name+" leaves", x.leave(u, c), want)
	}
	equal(x.t, "the owner leaves with a full token", x.leave(x.ann, c), "")
}

func TestReadOnlyTokenChangesNoRoleOrDevice(t *testing.T) {
	t.Parallel()
	for layout, flags := range map[string][]string{"one process": devFlags, "gateway": gatewayFlags} {
		b := newBackend(t, sharedServer(t, flags...))
		for name, test := range map[string]func(*deviceCheck){
			"address of a full device":  (*deviceCheck).addressOfAFullDevice,
			"address of its own device": (*deviceCheck).addressOfItsOwnDevice,
			"label and token":           (*deviceCheck).labelAndTokenOfAFullDevice,
			"token after a revoked one": (*deviceCheck).tokenAfterTheFullOneIsRevoked,
			"eviction":                  (*deviceCheck).evictionByItsOwnDevices,
			"eviction by a full device": (*deviceCheck).evictionByALaterFullDevice,
			"no room":                   (*deviceCheck).evictionWithoutRoom,
			"leaving":                   (*deviceCheck).leavingAChannel,
		} {
			for api, overSocket := range map[string]bool{"REST": false, "socket": true} {
				t.Run(layout+"/"+name+"/"+api, func(t *testing.T) {
					b, ann := b.in(t), fmt.Sprint("ann", unique.Add(1))
					test(&deviceCheck{b, b.user(ann), b.reader(ann), overSocket})
				})
			}
		}
	}
}
