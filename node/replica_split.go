package node

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
)

// split serves peer.SplitPath.
func (s *serving) split(w http.ResponseWriter, r *http.Request) {
	t, own := s.term, s.peers.Own()
	n, err := strconv.ParseUint(r.URL.Query().Get("at"), 10, 16)
	at := parley.PartitionID(n)
	switch {
	case err != nil || at <= own.From || at > own.To || int(at) == t.store.Engine().Partitions():
		err = fmt.Errorf("%w: cannot split the partitions %v at %.20q", parley.NotAllowed, own, r.URL.Query().Get("at"))
	case at < own.To:
		if err = t.PrepareSplit(r.Context(), at); err == nil {
			err = t.pauseFor(r.Context(), func(*chat.Service) error { return t.commitSplit(at) })
		}
	}
	if errors.Is(err, parley.NotAllowed) {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else if err != nil {
		unavailable(w, err.Error())
	}
}

// commitSplit returns when the outcome is known or the term is over, so the next layers never
// start with a range that is about to change.
func (t *term) commitSplit(at parley.PartitionID) error {
	table := newSharedTable(t.store.Engine(), t.Term)
	defer table.close()
	if err := chat.PrepareSplit(t.store.Service, table); err != nil {
		return err
	}
	return t.Split(t.context, at)
}
