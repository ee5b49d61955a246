// Package userfile describes the opaque, named files that a server keeps for each user, such as
// encrypted backups. Package media stores them, and docs/reference/protocol-features.md is the view of a client.
package userfile

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/parleychat/parley"
)

// The limits of user files. The quota in bytes is an option of the server.
const (
	NameMax  = 128     // bytes of a name
	SizeMax  = 8 << 20 // bytes of a file
	CountMax = 4096    // files of a user
	PageMax  = 200     // files in a Page
)

// Type is the content type of all user files. No profile picture has it.
const Type = "application/octet-stream"

// File describes a user file.
type File struct {
	Name   string
	Size   int64
	SHA256 [32]byte
	At     time.Time // when it was stored
}

// Page is a part of a user's files, sorted by name.
type Page struct {
	Files       []File
	More        bool
	Used, Quota int64 // bytes, of all the user's files
}

// Ticket is a signed URL for one upload or download.
type Ticket struct {
	Media   parley.MediaID
	URL     string
	Expires time.Time
}

// Store keeps the files of the users whose home is this shard.
type Store interface {
	// Put returns a URL for the upload of a file, which then replaces any file of that name.
	Put(who parley.Identity, f File) (Ticket, error)
	// Get returns a URL for the download of a file, or parley.NoMedia.
	Get(user parley.UserID, name string) (Ticket, error)
	// List returns the files whose names have a prefix and sort after the given name.
	List(user parley.UserID, prefix, after string) (Page, error)
	// Delete deletes a file, or all files below a name that ends in a slash.
	Delete(ctx context.Context, user parley.UserID, name string) error
	// Notes returns the direct notes that wait for these users.
	Notes() Notes
}

var validName = regexp.MustCompile(`^[a-z0-9-]+(/[a-z0-9-]+)*$`)

// CheckName returns parley.BadRequest if a file cannot have the name.
func CheckName(name string) error {
	if len(name) > NameMax || !validName.MatchString(name) {
		return fmt.Errorf("%w: invalid file name %.140q: use 1 to %d bytes of a-z, 0-9 and -, with single slashes between the parts",
			parley.BadRequest, name, NameMax)
	}
	return nil
}

// Lifetime is how long a temporary file is kept.
const Lifetime = 24 * time.Hour

// Expired reports whether a file is past its lifetime. Only those below link/ have one.
func Expired(name string, at, now time.Time) bool {
	return IsTemporary(name) && now.Sub(at) >= Lifetime
}

// IsTemporary reports whether a file of this name expires.
func IsTemporary(name string) bool { return strings.HasPrefix(name, "link/") }
