package source

import (
	"cmp"
	"regexp"

	"github.com/parleychat/parley/internal/migrate/export"
)

type slackFile struct {
	ID, Name, Title, Mimetype, Mode string
	Access                          string `json:"file_access"`
	URL                             string `json:"url_private"`
	External                        bool   `json:"is_external"`
	Width                           scalar `json:"original_w"`
	Height                          scalar `json:"original_h"`
}

// slackUpload matches the places where slackdump puts files and avatars. One of its groups is the ID of the file or the user.
var slackUpload = regexp.MustCompile(`/__(?:uploads|avatars)/([^/]+)/[^/]+$|/attachments/(F[A-Z0-9]+)-[^/]*$`)

// findUploads indexes the files that the export itself has.
func (s *slack) findUploads() error {
	return s.Archive.walk(false, func(e entry) error {
		if match := slackUpload.FindStringSubmatch(e.name); match != nil {
			s.uploads.Set(export.KeyOf(match[1]+match[2]), &e.name)
		}
		return nil
	})
}

// locate prefers the export's own copy to a download.
func (s *slack) locate(id, address string) export.File {
	if name := s.uploads.Get(export.KeyOf(id)); name != nil {
		return export.File{Path: *name}
	}
	return export.File{URL: address}
}

func (s *slack) picture(user, address string) *export.File {
	if f := s.locate(user, address); f != (export.File{}) {
		return &f
	}
	return nil
}

func (s *slack) file(f slackFile) export.File {
	out := s.locate(f.ID, f.URL)
	out.Name, out.Type, out.Width, out.Height = cmp.Or(f.Name, f.Title), f.Mimetype, f.Width.number(), f.Height.number()
	switch {
	case out.Path != "" || out.URL != "":
	case f.Mode == "hidden_by_limit":
		out.Missing = "hidden by the limit of Slack's free plan; only an export on a paid plan can have it"
	case f.Mode == "tombstone" || f.Access == "file_not_found":
		out.Missing = "deleted in Slack"
	case f.Access != "" && f.Access != "visible":
		out.Missing = "Slack gives the export no access to it"
	}
	return out
}
