// Package archive reads and writes link codes, recovery codes and the encrypted files that carry
// a user's history between devices. docs/internals/format/archive.md specifies them.
//
//	keys, err := archive.NewKeys()
//	a := archive.Archive{Keys: keys, User: hash}
//	file, err := a.Seal(name, 0, now, records)
//	header, records, err := a.Open(name, file)
//
// age does not authenticate a sender. A file counts only if its header has the code's secret,
// which the server never sees.
package archive
