package term

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/valuestore"
)

// split serves peer.SplitPath.
func (s *Serving) split(w http.ResponseWriter, r *http.Request) {
	t, own := s.Term, s.Peers.Own()
	n, err := strconv.ParseUint(r.URL.Query().Get("at"), 10, 16)
	at := parley.PartitionID(n)
	switch {
	case err != nil || at <= own.From || at > own.To || int(at) == t.Store.Engine().Partitions():
		err = fmt.Errorf("%w: cannot split the partitions %v at %.20q", parley.NotAllowed, own, r.URL.Query().Get("at"))
	case at < own.To:
		err = t.PrepareSplit(r.Context(), at)
		if err == nil {
			err = t.PauseFor(r.Context(), func(*chat.Service) error { return t.commitSplit(at) })
		}
	}
	if errors.Is(err, parley.NotAllowed) {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else if err != nil {
		controlapi.Unavailable(w, err.Error())
	}
}

// commitSplit returns when the outcome is known or the term is over, so the next layers never
// start with a range that is about to change.
func (t *Term) commitSplit(at parley.PartitionID) error {
	table := valuestore.NewTable(t.Store.Engine(), t.Term)
	defer table.Close()
	if err := chat.PrepareSplit(t.Store.Service, table); err != nil {
		return err
	}
	return t.Split(t.Context, at)
}
