package media

import (
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
)

// PictureSizeMax is the size limit of a profile picture, in bytes.
const PictureSizeMax = 2 << 20

// pictureTypes are the image types that all current browsers display.
var pictureTypes = []string{"image/jpeg", "image/png", "image/gif", "image/webp", "image/avif"}

// IsPicture reports whether the file is a profile picture, which belongs to no conversation. Only
// its uploader can claim it, with a Claim that has just Tenant and By set.
func (f *File) IsPicture() bool { return f.Conversation == parley.ConversationID{} }

// checkPicture returns an error if a file of type t cannot be a profile picture.
func checkPicture(t string, size int64) error {
	if !slices.Contains(pictureTypes, t) {
		return fmt.Errorf("%w: type of a profile picture is %s, must be one of %s", parley.BadRequest, t, strings.Join(pictureTypes, ", "))
	}
	if size > PictureSizeMax {
		return fmt.Errorf("%w: profile picture is %d bytes, the limit is %d", parley.TooLarge, size, PictureSizeMax)
	}
	return nil
}
