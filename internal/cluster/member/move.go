package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
)

// A node with a new address claims its members' places from all nodes that it reaches; see
// replica.Group.Readdress. It does so only after the operator has named the old address, and
// only until the move is complete, so that no later copy of its directory can.

const movedFile = "moved.json"

// movesKept limits the old addresses that a node remembers. Its stores list one until their next flush.
const movesKept = 8

// moved is the content of movedFile.
type moved struct {
	Address  string   `json:"address"`
	Previous []string `json:"previous"` // oldest first
	Complete bool     `json:"complete,omitempty"`
}

func (m *moved) from(address string) bool { return slices.Contains(m.Previous, address) }

// readMove sets h.moved, and begins a move if Options.Previous asks for a new one.
func (h *Host) readMove() error {
	var m moved
	if err := h.data.readJSON(movedFile, &m); err != nil {
		return fmt.Errorf("read %s: %w; delete it, and set --cluster-previous-address", h.data.join(movedFile), err)
	}
	old := h.opts.Previous
	switch begun := m.Address == h.address && m.from(old); {
	case old == h.address:
		return fmt.Errorf("--cluster-previous-address (%s) is this node's present address", old)
	case old != "" && !begun && h.data.marked().Cluster != 0:
		if err := h.checkVacated(old); err != nil {
			return err
		}
		earlier := slices.DeleteFunc(m.Previous, func(a string) bool { return a == old || a == h.address })
		m = moved{Address: h.address, Previous: append(earlier[max(len(earlier)+1-movesKept, 0):], old)}
		if err := h.data.writeJSON(movedFile, m); err != nil {
			return err
		}
	case m.Address != h.address:
		return nil
	}
	h.moved = m
	return nil
}

// silenceMax is how long a process at the old address may take to say which node it is.
const silenceMax = 10 * time.Second

// checkVacated fails if this node's original may still run at an address. The cluster port must not be
// open yet, because the old address may lead to it.
func (h *Host) checkVacated(address string) error {
	if err := peer.CheckAddress(address, h.opts.Credentials); err != nil {
		return fmt.Errorf("--cluster-previous-address: %w", err)
	}
	client := h.opts.Dialer.NewClient(nil, h.opts.Credentials)
	client.Logger = h.opts.Logger
	defer client.Close()
	for began := time.Now(); !mutant.On(mutant.MoveWhileOriginalRuns); {
		switch a := client.Ask(context.Background(), []string{address})[0]; {
		case a.Err == nil && a.Status.Self == address && (a.Status.Cluster == 0 || a.Status.Cluster == h.data.marked().Cluster):
			return fmt.Errorf("%w: a node still runs at --cluster-previous-address %s; stop it before you copy or move its data directory",
				peer.ErrDuplicateID, address)
		case !errors.Is(a.Err, peer.ErrSilent):
			return nil
		case time.Since(began) >= silenceMax:
			return fmt.Errorf("a process still accepts connections at --cluster-previous-address; stop it, "+
				"because it may be this node's frozen original: %w", a.Err)
		}
	}
	return nil
}

const claimInterval = 250 * time.Millisecond

// completeMove returns when all shards and Options.Moved have the node's new address.
func (h *Host) completeMove() {
	if len(h.moved.Previous) == 0 || h.moved.Complete {
		return
	}
	for warned := time.Now(); timing.Sleep(h.ctx, claimInterval); {
		err := h.claim()
		for i := 0; err == nil && h.opts.Moved != nil && i < len(h.moved.Previous); i++ {
			err = h.opts.Moved(h.ctx, h.moved.Previous[i])
		}
		if err == nil {
			err = h.data.writeJSON(movedFile, moved{h.address, h.moved.Previous, true})
		}
		if err == nil {
			h.opts.Logger.Info("the cluster has this node's new address", "address", h.address)
			return
		}
		if time.Since(warned) > detailInterval && h.ctx.Err() == nil {
			warned = time.Now()
			h.opts.Logger.Warn("the cluster does not have this node's new address yet; retrying", "err", err)
		}
	}
}

// claim sends the claims that are open, and returns nil if there are none.
func (h *Host) claim() error {
	var moves []peer.Move
	var waiting error
	for _, m := range h.Members() {
		move := peer.Move{Shard: m.id, ID: m.currentPhase().id, From: h.moved.Previous[len(h.moved.Previous)-1]}
		if g := m.Group(); g != nil {
			for _, x := range g.Status().Members { // it is not listed while it joins, or after its removal
				if x.ID == g.ID() {
					move.From = x.Address
				}
			}
		} else if m.currentPhase().state == peer.StateStopped {
			continue
		}
		if h.moved.from(move.From) {
			moves, waiting = append(moves, move), fmt.Errorf("shard %d has yet to confirm it, which takes a majority", m.id)
		}
	}
	if waiting == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(h.ctx, attemptMax)
	defer cancel()
	nodes := h.client.Nodes()
	failures := make([]error, len(nodes))
	var claiming sync.WaitGroup
	for i, n := range nodes {
		claiming.Go(func() { _, failures[i] = h.client.Order(ctx, n.Address, peer.Order{Moves: moves}) })
	}
	claiming.Wait()
	return errors.Join(append(failures, waiting)...)
}

func (h *Host) takeMoves(to string, moves []peer.Move) {
	for _, move := range moves {
		if g := h.Member(move.Shard).Group(); g != nil && to != "" {
			g.Readdress(move.ID, move.From, to)
		}
	}
}
