package chat

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/rules"
)

// blockList has the users whom someone has blocked, in ascending order.
type blockList []parley.UserID

func (l blockList) has(u parley.UserID) bool {
	_, ok := slices.BinarySearchFunc(l, u, rules.CompareUsers)
	return ok
}
