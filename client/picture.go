package client

import (
	"strings"

	"github.com/parleychat/parley"
)

const pictureScheme = "media:"

// PictureRef returns the value of ProfileChange.Picture for a file that Client.Upload stored
// with the zero conversation ID.
func PictureRef(media parley.MediaID) string { return pictureScheme + media.String() }

// ParsePictureRef returns the uploaded file that a user's picture refers to, for
// Client.MediaURL with the zero conversation ID. It reports false for any other reference,
// such as a URL.
func ParsePictureRef(picture string) (parley.MediaID, bool) {
	id, ok := strings.CutPrefix(picture, pictureScheme)
	if !ok {
		return parley.MediaID{}, false
	}
	media, err := parley.ParseMediaID(id)
	return media, err == nil
}
