package node

import (
	"errors"
	"fmt"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/wal"
)

// withWaysOut adds the commands that help to the error of a damaged standalone store.
func withWaysOut(err error, data string) error {
	const restore = `To get the data back from a backup, run "parley backup restore LOCATION NEW-DIRECTORY", and serve that directory`
	switch {
	case engine.IsDamage(err):
		return fmt.Errorf("%w. Starting could lose messages, users and memberships. %s", err, restore)
	case errors.Is(err, wal.ErrShort), errors.Is(err, wal.ErrCorrupt):
		return fmt.Errorf(`%w. Starting would lose the newest acknowledged messages. %s. To go on without them, `+
			`run "parley wal accept-loss %s"`, err, restore, data)
	}
	return err
}

// attachmentReasons reports the local attachments that readers have found damaged.
func attachmentReasons(damaged int) []reason {
	if damaged == 0 {
		return nil
	}
	return []reason{{"media_damaged", fmt.Sprintf("local attachments are missing or incomplete (%d); the log names them", damaged), false}}
}
