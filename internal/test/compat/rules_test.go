package compat

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"go/scanner"
	"go/token"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

const rulesBaseline = "rules.txt"

// TestReleasedRules freezes the released rules versions. It applies the log of a release's fixture under
// each version that the release has, and requires the results, events and state that the release computed.
func TestReleasedRules(t *testing.T) {
	t.Parallel()
	releases := Releases()[2:] // the earlier fixtures have no log
	if recording() != "" {
		releases = []string{filepath.Base(recording())}
	}
	for _, release := range releases {
		log := standaloneLog(t, release)
		newest := newestRulesIn(log)
		var lines []string
		var accepted []engine.Command
		var earlier, kinds []uint8
		for version := uint32(rules.Version1); version <= newest; version++ {
			r := newReplay(t, version, log)
			accepted = r.apply("results of", log)
			lines = append(lines, r.state("the log")...)
			earlier, kinds = kinds, r.supportedKinds()
			lines = append(lines, fmt.Sprintf("rules %d, kinds of command: %v", version, kinds))
			if version == newest { // the older versions share the decoders
				r.apply("results of altered features of", alteredCopies(featureSamples(log, newest)))
				r.apply("results of altered", alteredCopies(kindSamples(log)))
				lines = append(lines, r.state("the altered commands")...)
			}
			lines = append(lines, r.results()...)
		}

		conditions := conditionLines(t, newest)
		if recording() != "" {
			must(t, record(rulesBaseline, append(lines, conditions...), os.O_EXCL))
		} else {
			released, err := read(release, rulesBaseline)
			must(t, err)
			if breaks := missing(released, append(lines, allowFewer(released, conditions)...)); len(breaks) > 0 {
				t.Fatalf("the rules of %s have changed; a new command or behaviour needs a rules version above %d:\n%s",
					release, newest, strings.Join(breaks, "\n"))
			}
		}

		added := slices.DeleteFunc(slices.Clone(kinds), func(kind uint8) bool { return slices.Contains(earlier, kind) })
		if release == "0.3.0" { // it lacks some kinds of the earlier versions
			kinds = added
		}
		checkUsesAll(t, "the standalone fixture of "+release, accepted, kinds, newest)
		checkUsesAll(t, "the cluster fixture of "+release, shippedLog(t, release), added, newest)
	}
}

func newestRulesIn(log []engine.Command) (version uint32) {
	for _, c := range log {
		if c.Kind == rules.KindRules {
			version = max(version, binary.LittleEndian.Uint32(c.Body))
		}
	}
	return version
}

// replay is an empty store in memory that is held at one rules version.
type replay struct {
	t       *testing.T
	engine  *engine.Engine
	version uint32
	time    int64             // of the log's last command
	digests map[string][]byte // of the results, by their subject in the baseline
}

func newReplay(t *testing.T, version uint32, log []engine.Command) *replay {
	last := log[len(log)-1].Time
	e, err := engine.Open(vfs.NewMem(), "data", &rules.Machine{}, engine.Options{
		Partitions: 4, HeadSize: 32 << 20, Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return time.UnixMicro(last) },
	})
	must(t, err)
	t.Cleanup(func() { must(t, e.Close()) })
	return &replay{t, e, version, last, make(map[string][]byte)}
}

// apply adds each command's result to the digest of its kind, and returns the commands that were not rejected.
func (r *replay) apply(title string, commands []engine.Command) (accepted []engine.Command) {
	commands = slices.Clone(commands)
	for i, c := range commands {
		if c.Kind == rules.KindRules {
			commands[i].Body = rules.AppendU32(nil, r.version)
		}
	}
	for batch := range slices.Chunk(commands, 64) {
		results, err := r.engine.AppendWait(r.t.Context(), batch...)
		must(r.t, err)
		for i, got := range results {
			subject := fmt.Sprintf("rules %d, %s kind %d", r.version, title, batch[i].Kind)
			sum := sha256.Sum256(fmt.Append(r.digests[subject], uint64(got.Code), got.Repeat, got.Seq, got.Version, got.Expected, got.Time))
			r.digests[subject] = sum[:8]
			if got.Code == parley.OK {
				accepted = append(accepted, batch[i])
			}
		}
	}
	return accepted
}

func (r *replay) results() (lines []string) {
	for subject, digest := range r.digests {
		lines = append(lines, fmt.Sprintf("%s: %x", subject, digest))
	}
	return lines
}

// state returns digests of all rows and of all events.
func (r *replay) state(after string) []string {
	rows, err := r.engine.Hash()
	must(r.t, err)
	events := sha256.New()
	must(r.t, engine.OutboxOf(r.engine).Read(0, func(e *engine.Event) bool {
		_, _ = fmt.Fprintf(events, "%d %d %x\n", e.LSN, e.Time, e.Body)
		return true
	}))
	return []string{
		fmt.Sprintf("rules %d, rows after %s: %x", r.version, after, rows[:8]),
		fmt.Sprintf("rules %d, events after %s: %x", r.version, after, events.Sum(nil)[:8]),
	}
}

// supportedKinds tries every kind with an empty body, which a supported one rejects for another reason.
func (r *replay) supportedKinds() (kinds []uint8) {
	var commands []engine.Command
	for kind := 1; kind <= 255; kind++ {
		commands = append(commands, engine.Command{Kind: uint8(kind), Version: rules.CommandVersion, Time: r.time})
	}
	results, err := r.engine.AppendWait(r.t.Context(), commands...)
	must(r.t, err)
	for i, result := range results {
		if result.Code != parley.Unsupported {
			kinds = append(kinds, commands[i].Kind)
		}
	}
	return kinds
}

// kindSamples returns the shortest and the longest command of each kind.
func kindSamples(log []engine.Command) (samples []engine.Command) {
	var byKind [256][]engine.Command
	for _, c := range log {
		if c.Version == rules.CommandVersion && c.Kind != rules.KindRules && len(c.Body) > 0 {
			byKind[c.Kind] = append(byKind[c.Kind], c)
		}
	}
	bySize := func(a, b engine.Command) int { return cmp.Compare(len(a.Body), len(b.Body)) }
	for _, all := range byKind {
		if len(all) == 0 {
			continue
		}
		both := []engine.Command{slices.MinFunc(all, bySize), slices.MaxFunc(all, bySize)}
		samples = append(samples, slices.CompactFunc(both, func(a, b engine.Command) bool { return bySize(a, b) == 0 })...)
	}
	return samples
}

// alteredCopies returns each command with a byte more, a byte less, or a flipped bit. Most are rejected,
// and a decoder that has gained a field or a flag accepts some of those.
func alteredCopies(samples []engine.Command) (copies []engine.Command) {
	const headSize, tailSize = 72, 4
	for _, c := range samples {
		add := func(body []byte) {
			altered := c
			altered.Body = body
			copies = append(copies, altered)
		}
		add(c.Body[:len(c.Body)-1])
		for _, tail := range [][]byte{{0}, {1}, {2}, {3}, {4}, {1, 'x'}, make([]byte, 4), make([]byte, 8), make([]byte, idSize)} {
			add(slices.Concat(c.Body, tail))
		}
		for bit := range 8 * len(c.Body) {
			i := bit / 8
			inHead, inTail := i >= idSize && i < headSize, i >= len(c.Body)-tailSize
			if inHead || inTail {
				body := slices.Clone(c.Body)
				body[i] ^= 1 << (bit % 8)
				add(body)
			}
		}
	}
	return copies
}

// conditionLines counts how often the source of package rules names each version. That finds a new
// behaviour under a released version even if no command of the log reaches it.
func conditionLines(t *testing.T, newest uint32) (lines []string) {
	count := make(map[string]int)
	must(t, filepath.WalkDir(root+"/internal/chat/rules", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || filepath.Base(path) == "version.go" {
			return err
		}
		source, err := os.ReadFile(path)
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
		for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
			count[text]++
		}
		return err
	}))
	for version := uint32(rules.Version2); version <= newest; version++ {
		// The baselines have this text, so it does not follow the path of the package.
		lines = append(lines, fmt.Sprintf("uses of Version%d in internal/rules: %d", version, count[fmt.Sprint("Version", version)]))
	}
	return lines
}

// allowFewer raises each count in current to the released one, because merging two conditions changes nothing.
func allowFewer(released, current []string) (lines []string) {
	before := bySubject(released)
	for subject, text := range bySubject(current) {
		was, _ := strconv.Atoi(before[subject])
		is, _ := strconv.Atoi(text)
		lines = append(lines, fmt.Sprintf("%s: %d", subject, max(was, is)))
	}
	return lines
}
