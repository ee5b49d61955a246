package sim

import (
	"fmt"
	"strings"

	"github.com/parleychat/parley/internal/test/simdisk"
)

// Options say what is run.
type Options struct {
	Seed        uint64
	Generations int // lives of the node, each of which ends; default 3
	Steps       int // of work in each; default 120

	// Guests makes most steps of Run use rules version 2, and checks the model against the
	// rows of a checkpoint after each life.
	Guests bool
}

func (o Options) withDefaults() Options {
	if o.Generations == 0 {
		o.Generations = 3
	}
	if o.Steps == 0 {
		o.Steps = 120
	}
	return o
}

// dir is the folder of the store.
const dir = "data"

// Figures tell what a run did.
type Figures struct {
	Acknowledged, Repeated, Refused   int
	Cuts                              int // of the power
	Opening                           int // of them: while the node was being opened
	Open, Closed, Below               int // and of the others: with records in the open head, in a closed one, below the cut
	Erased                            int // messages that were found without their bodies, once for each look
	Flushes, Merges, Loads, Evictions uint64
	Upgrades                          int // stores that began with rules version 7 or 8
	Erasures, Resumed                 int // users who were erased, and restarts during an erasure

	// Of Run alone.
	Kills, Closings       int // lives that ended so, the disk's power staying on
	Failed, Full, Slow    int // changes to the disk that failed; times that it was full; syncs that took long
	Syncs, Writes         int // of those that failed
	Flips                 int // bits flipped on a copy of what was left
	Named, Dropped, Equal int // of them: named or refused; taken for the torn end of the log; without a difference
	Changes, Pieces       int // changes to the disk, and pieces of work that were done

	Outbox map[string]int // counts by name, from the seeds that use the outbox

	Encryption map[string]int // counts by name, from encrypted conversations
}

func (f *Figures) countEncryption(what string, n int) {
	if f.Encryption == nil {
		f.Encryption = make(map[string]int)
	}
	f.Encryption[what] += n
}

func (f *Figures) count(what string, n int) {
	if f.Outbox == nil {
		f.Outbox = make(map[string]int)
	}
	f.Outbox[what] += n
}

// countEventsChange counts what happens in the events directory.
func (f *Figures) countEventsChange(op simdisk.Op, met fault, full bool) {
	switch {
	case met == powerGone:
		f.count("power cuts in events/", 1)
	case met == failure:
		f.count("failures in events/", 1)
	case full && (op == simdisk.Create || op == simdisk.Grow):
		f.count("full disks in events/", 1)
	case op == simdisk.Remove:
		f.count("files deleted", 1)
	}
}

// String is the figures in words, a line for each kind.
func (f Figures) String() string {
	var outbox []string
	for _, what := range sorted(f.Outbox) {
		outbox = append(outbox, fmt.Sprint(what, ": ", f.Outbox[what]))
	}
	return fmt.Sprintf(`told: %d acknowledged, %d repeats, %d refusals; %d times a message was found erased
lives: %d power cuts (%d while the node was opened, %d with records in the open head, %d with a closed head, %d above a cut), %d kills, %d closed in good order
disk: %d changes, of which %d failed (%d syncs, %d writes); %d times full; %d syncs of seconds
bits flipped on what was left: %d, of which %d named or refused, %d taken for a torn end, %d without a difference
work: %d pieces; %d flushes, %d merges, %d rows loaded, %d evicted
rules: %d upgrades; %d users erased, %d erasures resumed
encryption: %v
outbox: %s`,
		f.Acknowledged, f.Repeated, f.Refused, f.Erased,
		f.Cuts, f.Opening, f.Open, f.Closed, f.Below, f.Kills, f.Closings,
		f.Changes, f.Failed, f.Syncs, f.Writes, f.Full, f.Slow,
		f.Flips, f.Named, f.Dropped, f.Equal,
		f.Pieces, f.Flushes, f.Merges, f.Loads, f.Evictions,
		f.Upgrades, f.Erasures, f.Resumed, f.Encryption, strings.Join(outbox, ", "))
}

// Add adds the figures of another run.
func (f *Figures) Add(g Figures) {
	for _, x := range []struct {
		to *int
		n  int
	}{
		{&f.Acknowledged, g.Acknowledged}, {&f.Repeated, g.Repeated}, {&f.Refused, g.Refused}, {&f.Erased, g.Erased},
		{&f.Cuts, g.Cuts}, {&f.Opening, g.Opening}, {&f.Open, g.Open}, {&f.Closed, g.Closed}, {&f.Below, g.Below},
		{&f.Kills, g.Kills}, {&f.Closings, g.Closings}, {&f.Failed, g.Failed}, {&f.Full, g.Full}, {&f.Slow, g.Slow},
		{&f.Syncs, g.Syncs}, {&f.Writes, g.Writes},
		{&f.Flips, g.Flips}, {&f.Named, g.Named}, {&f.Dropped, g.Dropped}, {&f.Equal, g.Equal},
		{&f.Changes, g.Changes}, {&f.Pieces, g.Pieces},
		{&f.Upgrades, g.Upgrades}, {&f.Erasures, g.Erasures}, {&f.Resumed, g.Resumed},
	} {
		*x.to += x.n
	}
	for what, n := range g.Outbox {
		f.count(what, n)
	}
	for what, n := range g.Encryption {
		f.countEncryption(what, n)
	}
	f.Flushes += g.Flushes
	f.Merges += g.Merges
	f.Loads += g.Loads
	f.Evictions += g.Evictions
}
