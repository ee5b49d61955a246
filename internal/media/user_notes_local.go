package media

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// localNotes is the noteStore of a standalone server. A note is the file notes/USER/NAME.json, where USER is the
// recipient and NAME comes from userfile.Note.Name.
type localNotes struct{ files localMetadata }

type storedNote struct {
	Data []byte `json:"data"`
}

func notePath(to parley.UserID, n userfile.Note) string {
	return notesOf(to) + "/" + n.Name() + recordSuffix
}

func (l localNotes) list(to parley.UserID) (notes []userfile.Note, err error) {
	err = l.walk(notesOf(to), func(_ parley.UserID, n userfile.Note) error {
		notes = append(notes, n)
		return nil
	})
	return notes, err
}

func (l localNotes) each(do func(to parley.UserID, n userfile.Note) error) error {
	return l.walk(notesDir, do)
}

func (l localNotes) walk(dir string, do func(to parley.UserID, n userfile.Note) error) error {
	return l.files.eachEntry(dir, func(at string) error {
		to, err := parley.ParseMediaID(path.Base(path.Dir(at)))
		if err != nil {
			return fmt.Errorf("media: invalid entry %s: %w", at, err)
		}
		n, err := userfile.ParseNote(strings.TrimSuffix(path.Base(at), recordSuffix))
		if err != nil {
			return fmt.Errorf("media: invalid entry %s: %w", at, err)
		}
		return do(parley.UserID(to), n)
	})
}

func (l localNotes) read(to parley.UserID, n userfile.Note) ([]byte, error) {
	var stored storedNote
	b, err := l.files.readEntry(notePath(to, n))
	if err == nil && b != nil {
		err = json.Unmarshal(b, &stored)
	}
	return stored.Data, err
}

func (l localNotes) add(to parley.UserID, n userfile.Note, data []byte) error {
	if err := l.files.room(int64(n.Size)); err != nil {
		return err
	}
	b, _ := json.Marshal(storedNote{data}) // never fails
	return l.files.writeEntry(notePath(to, n), b)
}

func (l localNotes) remove(to parley.UserID, n userfile.Note) error {
	if b, err := l.files.readEntry(notePath(to, n)); err != nil || b == nil {
		return err
	}
	return l.files.writeEntry(notePath(to, n), nil)
}
