// Package media keeps the files that messages show: pictures, films, recordings and
// documents. They come and go by HTTP, past the log, and whoever has a ticket may put or
// fetch one file; docs/features/attachments.md is the view of a client.
//
//	f := media.New(vfs.Default, "data/media", media.Options{})
//	err := f.Open()
//	t, err := f.Upload(&media.File{Conversation: room, By: ann, Size: n, Type: "image/png", SHA256: sum})
//	// … the client puts the file at t.URL, which f serves …
//	err = f.Claim(t.Media, media.Claim{Conversation: room, By: ann, Stream: s, Number: 1}) // then the message is sent
//
// Who may have a ticket is decided by who asks for it. Promises:
//
//   - A file that was taken is on stable storage, whole, and of the type that its ticket
//     names.
//   - A file that a stored message shows is never deleted. It is claimed before the
//     message is sent, so that no crash can come between; and before a file is deleted
//     it is asked for each claim whether that message was stored.
//   - A URL can not be guessed: tickets are signed, and expire.
//   - Nothing that a file holds runs in a browser.
//
// A folder has one folder for each day, for a file that no message shows is found among
// those of its day:
//
//	key                    32 bytes, with which tickets are signed
//	partial/               files in flight; a start empties it, except for parts/
//	partial/parts/         unfinished uploads, which can be resumed; see partKey
//	2026-12-18/<id>        a file
//	2026-12-18/<id>.json   its record: what it is, and the messages that claim it
//	2026-12-18/settled     how much is there, since every file of the day is shown
//	users/<user>/          the index of a user's named files, which no message shows
//	notes/<user>/          the direct notes that wait for a user
//
// With Options.Store the files are objects there, as 2026-12-18/<id>, and the rest stays here.
// With Options.Shared the rest is in a cluster's log, and only partial/ is here.
//
// A file is there when both it and its record are. Each is written elsewhere, synced, and
// renamed.
package media
