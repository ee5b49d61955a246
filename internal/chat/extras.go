package chat

import (
	"fmt"

	"github.com/parleychat/parley"
)

// CheckExtras refuses more mentions or files than a message may have: parley.BadRequest.
func CheckExtras(mentions, files int) error {
	if mentions > parley.MentionsMax || files > parley.MediaMax {
		return fmt.Errorf("%w: message has %d mentions and %d attachments, the limits are %d and %d", parley.BadRequest, mentions, files, parley.MentionsMax, parley.MediaMax)
	}
	return nil
}
