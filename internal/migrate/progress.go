package migrate

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/parleychat/parley/internal/migrate/export"
)

// The progress file has a line of JSON for each time that a plan agreed with a conversation's state. That stays true
// whatever happens later, so a line that is lost, damaged, stale or from another server or run only matches nothing.

// comparisonVersion is part of every key. Raise it when a comparison would do more for the same plan and state.
const comparisonVersion = 1

const (
	lackingMax    = 10_000
	lineMax       = 1 << 20
	staleLinesMax = 100_000 // they may belong to other exports
)

type agreement struct {
	Key     []byte `json:"key"`
	Lacking []lack `json:"lacking,omitempty"`
}

// lack counts the files that a message is stored without.
type lack struct {
	Position uint64 `json:"position"`
	Files    int    `json:"files"`
}

// progress is safe for concurrent use. A failure of its file is a warning.
type progress struct {
	report           *export.Report
	earlier, current export.Table[agreement]

	mu    sync.Mutex
	file  *os.File // nil if there is none to write to
	stale int      // earlier lines that this run has not matched
}

// DefaultProgressFile returns a path in the user's cache directory for a server, or "" if there is no such directory.
func DefaultProgressFile(url string) string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	server := sha256.Sum256([]byte(url))
	return filepath.Join(dir, "parley", fmt.Sprintf("migrate-%x.jsonl", server[:8]))
}

func openProgress(e *export.Export, path string) *progress {
	p := &progress{report: e.Report, earlier: export.NewTable[agreement](e), current: export.NewTable[agreement](e)}
	if path == "" {
		return p
	}
	err := p.read(path)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		p.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	}
	if err == nil {
		_, err = p.file.WriteString("\n") // after a crash, the last line may lack its end
	}
	p.check(err)
	return p
}

// read fails only for a file that is something else, which must not be overwritten.
func (p *progress) read(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return nil // opening it for writing reports the cause, unless it is new
	}
	defer func() { _ = file.Close() }()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, lineMax)
	others := 0
	for lines.Scan() {
		var a agreement
		if json.Unmarshal(lines.Bytes(), &a) == nil && len(a.Key) == sha256.Size {
			p.earlier.Set(export.KeyOf(string(a.Key)), &a)
			p.stale++
		} else if line := lines.Text(); line != "" && !isTorn(line) {
			others++
		}
	}
	if p.stale == 0 && (others > 0 || lines.Err() != nil) {
		return fmt.Errorf("%s is not a progress file; remove it, or pass another --progress-file", path)
	}
	return nil
}

func isTorn(line string) bool {
	const start = `{"key":"`
	n := min(len(line), len(start))
	return line[:n] == start[:n] && n > 1
}

func (p *progress) check(err error) {
	if err != nil {
		p.report.Warn("The progress file was not written, so the next run is slower: " + err.Error())
		p.close()
	}
}

func (p *progress) close() {
	if p.file != nil {
		_ = p.file.Close() // lost lines do no harm
		p.file = nil
	}
}

func (p *progress) writable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.file != nil
}

func keyOf(plan, state []byte) []byte {
	sum := sha256.Sum256(slices.Concat([]byte{comparisonVersion}, plan, state))
	return sum[:]
}

// find returns an earlier run's agreement for two digests, or nil.
func (p *progress) find(plan, state []byte) *agreement {
	key := export.KeyOf(string(keyOf(plan, state)))
	a := p.earlier.Get(key)
	if a != nil {
		p.current.Set(key, a)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.stale--
	}
	return a
}

func (p *progress) add(plan, state []byte, lacking []lack) {
	a := &agreement{keyOf(plan, state), lacking}
	p.current.Set(export.KeyOf(string(a.Key)), a)
	p.write(a)
}

// write appends a line with one write, so that two runs can share the file.
func (p *progress) write(a *agreement) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.file != nil {
		p.check(json.NewEncoder(p.file).Encode(a))
	}
}

// compact limits the file's size, after a run that has visited every conversation.
func (p *progress) compact() {
	if p.file == nil || p.stale <= staleLinesMax {
		return
	}
	p.check(p.file.Truncate(0))
	for a := range p.current.All(nil) {
		p.write(a)
	}
}
