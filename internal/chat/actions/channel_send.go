package actions

import (
	"errors"
	"fmt"

	"github.com/parleychat/parley"
)

var errChannelSend = fmt.Errorf("%w: staff have paused the channel's newcomers (joined_before), "+
	"or the sender lacks a permission that this message needs", parley.NotAllowed)

// ExplainChannelSend names the causes of a bare parley.NotAllowed for a send to a channel. It returns other errors unchanged.
func ExplainChannelSend(c parley.ConversationID, err error) error {
	if c.IsChannel() && errors.Is(err, parley.NotAllowed) && err.Error() == parley.NotAllowed.String() {
		return errChannelSend
	}
	return err
}
