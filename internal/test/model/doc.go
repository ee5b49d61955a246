// Package model holds a real server to a naive copy of its rules.
//
// The rules are written a second time, from docs/reference/protocol.md alone, with slices and maps
// and no thought for speed: rules_test.go, messages_test.go, members_test.go and, for what
// a user is shown, shown_test.go. They know nothing of logs, rows or counts that are kept.
//
// A seed makes a world: some users with several devices each, on real sockets, who do at
// random what the protocol allows, and what it forbids (steps_test.go). A part of it goes
// over HTTP (http_test.go). Every answer must be the model's. In between devices vanish and
// come back, several users write at once, and the server is killed (together_test.go). When all
// is quiet, what each device has come to show by its pushes (device_test.go), and what a new
// device is told, must be what the model shows.
//
// controls_test.go has freezes, silences and permissions, and cards_test.go cards and notices.
// annotations_test.go has pins and polls, and threads_test.go threads. waiting_test.go says what waits for a user, and
// alerts_test.go compares a phone's notifications, its icon and the reminders with that.
//
// At the end the backend puts conversations on hold (hold_test.go), and deletes groups and channels (deletion_test.go).
//
// Each search must equal a plain filter over the user's history (search_test.go).
//
// The backend manages conversations (backend_test.go) and erases users, also while they send
// (erasure_test.go). privacy_test.go has the rules for presence and hidden reads, and
// episodes_test.go steers users into rare states. Three checks do not depend on the model's
// rules, so they also find a mistake that both sides share:
//
//   - A group or channel with members has an owner, unless the backend owns it (backend_test.go).
//   - Nobody receives an erased user's name or deleted texts, and a blocker receives nothing that
//     the peer wrote during the block (secrets_test.go).
//   - A block or a hidden read changes nothing that the other user receives (observer_test.go).
//
// Settings by environment: PARLEY_SEEDS says how many worlds there are, PARLEY_SEED
// chooses one and tells all that happened in it. PARLEY_SHARDS and PARLEY_NODES replace the
// server by a cluster; see internal/test/server.
package model
