package migrate

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// The export of a tenant has these names. AB is the end of a conversation's ID, which keeps the directories small.
//
//	messages/AB/ID.jsonl  files/AB/ID/MEDIA  pictures/MEDIA  unfinished/AB/ID.json
const (
	usersFile            = "users.jsonl"
	conversationsFile    = "conversations.jsonl"
	pendingConversations = export.UnfinishedDir + "/conversations"
	picturesDir          = "pictures"
)

// expiryMargin allows for the difference between this machine's clock and the server's.
const expiryMargin = 10 * time.Minute

// outputDir is a directory that only its owner can read. Its methods take names with slashes, relative to it.
type outputDir string

// checkpoint records that a conversation's files are complete.
type checkpoint struct {
	Run, ID string

	// What shows that the files are still current.
	Version  int64
	Changed  time.Time
	Expires  time.Time // of the first message to expire, or zero
	Size     int64     // of the file of messages
	Accounts []string  // of the users whom it names

	Line             export.Conversation
	Counts           export.Counts
	LeftOut          map[string]int64
	NamesPlaceholder bool
}

// isID reports whether a text from the server is a UUID, and so is safe in a path.
func isID(text string) bool {
	_, err := parley.ParseMediaID(text)
	return err == nil
}

func nameIn(dir, id string) string { return dir + "/" + id[len(id)-2:] + "/" + id }

func messagesName(id string) string { return nameIn("messages", id) + ".jsonl" }

func checkpointName(id string) string { return nameIn(export.UnfinishedDir, id) + ".json" }

func (d outputDir) path(name string) string { return filepath.Join(string(d), name) }

// begin marks the directory as unfinished.
func (d outputDir) begin() error {
	entries, _ := os.ReadDir(string(d)) // MkdirAll reports what is wrong
	if _, err := os.Stat(d.path(export.UnfinishedDir)); err != nil && len(entries) > 0 {
		return fmt.Errorf("%s is not empty, and is no unfinished export; pass a new directory", d)
	}
	if err := os.MkdirAll(d.path(export.UnfinishedDir), 0o700); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(d.path(conversationsFile)), d.sync("."))
}

func (d outputDir) end() error {
	if err := os.Rename(d.path(pendingConversations), d.path(conversationsFile)); err != nil {
		return err
	}
	if err := d.sync("."); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(d.path(export.UnfinishedDir)), d.sync("."))
}

// sync makes a directory's entries durable, if it exists.
func (d outputDir) sync(name string) error {
	dir, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // it cannot sync one
		return dir.Close()
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (d outputDir) open(name string, flag int) (*os.File, error) {
	if err := os.MkdirAll(d.path(path.Dir(name)), 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(d.path(name), os.O_WRONLY|os.O_CREATE|flag, 0o600)
}

func fillDurably(file *os.File, fill func(*bufio.Writer) error) error {
	out := bufio.NewWriter(file)
	if err := fill(out); err != nil {
		_ = file.Close() // it is incomplete anyway
		return err
	}
	return errors.Join(out.Flush(), file.Sync(), file.Close())
}

func (d outputDir) write(name string, fill func(*bufio.Writer) error) error {
	file, err := d.open(name, os.O_TRUNC)
	if err != nil {
		return err
	}
	return fillDurably(file, fill)
}

func (d outputDir) writeLines(name string, fill func(*json.Encoder) error) error {
	return d.write(name, func(w *bufio.Writer) error { return fill(newLineEncoder(w)) })
}

func (d outputDir) appendLine(name string, record any) error {
	file, err := d.open(name, os.O_APPEND)
	if err != nil {
		return err
	}
	return fillDurably(file, func(w *bufio.Writer) error { return newLineEncoder(w).Encode(record) })
}

// save needs no sync: a checkpoint that is lost or torn only has its conversation read again.
func (d outputDir) save(c *checkpoint) error {
	text, err := export.Marshal(c)
	if err != nil {
		return err
	}
	file, err := d.open(checkpointName(c.ID), os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// checkpoint returns nil unless a conversation has a valid one.
func (d outputDir) checkpoint(id string) *checkpoint {
	var c checkpoint
	if text, err := os.ReadFile(d.path(checkpointName(id))); err != nil || json.Unmarshal(text, &c) != nil || c.ID != id {
		return nil
	}
	return &c
}

// isCurrent reports whether a conversation has neither changed nor lost a message since a checkpoint. A channel's version does not
// count its followers and reactions, and on hold no version shows an expiry.
func (d outputDir) isCurrent(c *checkpoint, listed *admin.Inspected, now time.Time) bool {
	switch {
	case listed.Kind == "channel", listed.Controls != nil && listed.Controls.Hold:
		return false
	case c.Version != listed.Version, !c.Changed.Equal(listed.Changed), !c.Expires.IsZero() && c.Expires.Before(now.Add(expiryMargin)):
		return false
	}
	file, err := os.Stat(d.path(messagesName(c.ID)))
	return c.Line.Messages == "" || (err == nil && file.Size() == c.Size)
}

// entries yields the names two levels below a directory.
func (d outputDir) entries(dir string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for prefix := range 256 {
			parent := fmt.Sprintf("%s/%02x", dir, prefix)
			entries, err := os.ReadDir(d.path(parent))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				yield("", err)
				return
			}
			for _, e := range entries {
				if !yield(parent+"/"+e.Name(), nil) {
					return
				}
			}
		}
	}
}

// checkpointOf returns a run's checkpoint for the conversation that a name belongs to, or nil.
func (d outputDir) checkpointOf(name, run string) *checkpoint {
	id, _, _ := strings.Cut(path.Base(name), ".")
	if !isID(id) {
		return nil
	}
	if c := d.checkpoint(id); c != nil && c.Run == run {
		return c
	}
	return nil
}

func (d outputDir) checkpoints(run string) iter.Seq2[*checkpoint, error] {
	return func(yield func(*checkpoint, error) bool) {
		for name, err := range d.entries(export.UnfinishedDir) {
			if c := d.checkpointOf(name, run); (c != nil || err != nil) && !yield(c, err) {
				return
			}
		}
	}
}

// removeStale removes the files of the conversations that a run has not found, and makes the other names durable.
func (d outputDir) removeStale(run string) error {
	for _, dir := range []string{"messages", "files"} {
		for name, err := range d.entries(dir) {
			if err == nil && d.checkpointOf(name, run) == nil {
				err = os.RemoveAll(d.path(name))
			}
			if err != nil {
				return err
			}
		}
		for prefix := range 256 {
			if err := d.sync(fmt.Sprintf("%s/%02x", dir, prefix)); err != nil {
				return err
			}
		}
		if err := d.sync(dir); err != nil {
			return err
		}
	}
	return nil
}

// keepOnly removes the other files of a directory, and makes the remaining names durable.
func (d outputDir) keepOnly(name string, keeps func(file string) bool) error {
	dir, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	for {
		files, err := dir.Readdirnames(1000)
		for _, file := range files {
			if keeps(file) {
				continue
			}
			if err := os.Remove(d.path(name + "/" + file)); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return d.sync(name)
		} else if err != nil {
			return err
		}
	}
}
