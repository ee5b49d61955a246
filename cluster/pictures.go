package cluster

import (
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/media"
)

// An uploaded profile picture is a file without a conversation. It is kept, and can be
// downloaded in its tenant, for as long as its uploader's profile refers to it.

// picturePrefix precedes the file's UUID in a profile.
const picturePrefix = "media:"

func conversationOrNone(b []byte) (parley.ConversationID, error) {
	if len(b) == 0 {
		return parley.ConversationID{}, nil
	}
	return conversationOf(b)
}

// uploadedPicture returns the file that a reference names, if the user uploaded it as a
// picture. Any other reference is opaque to the server.
func uploadedPicture(files Media, who parley.Identity, reference string) (parley.MediaID, bool) {
	id, ok := pictureID(reference)
	if !ok || files == nil {
		return id, false
	}
	f, err := files.Find(id)
	return id, err == nil && f.Conversation.IsZero() && f.By == who.User
}

func pictureID(reference string) (parley.MediaID, bool) {
	text, ok := strings.CutPrefix(reference, picturePrefix)
	id, err := parley.ParseMediaID(text)
	return id, ok && err == nil
}

// claimPicture keeps the file of a new picture. It must precede the change of the profile.
func claimPicture(files Media, who parley.Identity, reference *string) error {
	if reference == nil {
		return nil
	}
	if id, ok := uploadedPicture(files, who, *reference); ok {
		return files.Claim(id, media.Claim{Tenant: who.Tenant, By: who.User})
	}
	return nil
}

func isPicture(s *chat.Service, f *media.Record) bool {
	p, _ := s.Profile(f.By)
	id, ok := pictureID(p.Picture)
	return ok && id == f.Media
}

func downloadPicture(files Media, s *chat.Service, who parley.Identity, id parley.MediaID) (media.Ticket, error) {
	f, err := files.Find(id)
	if err != nil {
		return media.Ticket{}, err
	}
	if f.Tenant != who.Tenant || !f.Conversation.IsZero() || !isPicture(s, f) {
		return media.Ticket{}, parley.NoMedia
	}
	return files.Download(id), nil
}
