package encrypted

import (
	"context"
	"iter"
	"log/slog"
	"regexp"
	"strings"

	"github.com/parleychat/parley/tiering/object"
)

// strayWarningsMax limits the stray files that a Store logs.
const strayWarningsMax = 100

var (
	manifestName = regexp.MustCompile(`^\d[\dT-]+\.\d+(-\w+)?$`)
	noticeName   = regexp.MustCompile(`^-?\d+-[^./]+$`)

	// nameForms has the directories whose readers parse each name. The forms are looser than those parsers, so that the
	// record of a later release, such as an erasure, is still an error there.
	nameForms = map[string]*regexp.Regexp{
		"backups":     manifestName,
		"partial":     manifestName,
		"erased":      noticeName,
		"revocations": noticeName,
		"encryption":  regexp.MustCompile(`^(keys/\d+-|only/)[^./]+$`),
		"log":         regexp.MustCompile(`^[0-9a-f]+/\d+-[^./]+$`),
		"shard-log":   regexp.MustCompile(`^[0-9a-f]+/(begun|marks/[^./]+|\d+/\w+-[^./]+)$`),
	}
)

// List implements object.Store. It leaves out, with a warning, what people and other programs have put among the
// objects, such as Thumbs.db.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return func(yield func(object.Info, error) bool) {
		for info, err := range s.Store.List(ctx, prefix) {
			dir, name, _ := strings.Cut(info.Name, "/")
			if form := nameForms[dir]; err == nil && form != nil && !form.MatchString(name) {
				s.warnOfStray(info.Name)
			} else if !yield(info, err) {
				return
			}
		}
	}
}

func (s *Store) warnOfStray(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.strays[name] && len(s.strays) < strayWarningsMax {
		s.strays[name] = true
		slog.Warn("ignoring a file at the backup location that Parley did not write; move it elsewhere", "name", name)
	}
}
