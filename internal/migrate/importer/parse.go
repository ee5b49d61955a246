package importer

import (
	"bufio"
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"
)

// entry is a parsed message in the spool file.
type entry struct {
	Line   int
	From   string
	JSON   []byte // a draft
	Seq    uint64 // reply_to as a sequence number, or 0
	Target uint64 // position of the message that reply_to names by ID, or 0

	Missing string // the ID in reply_to, if no earlier message has it

	Root       uint64 // position of the thread's root, or 0
	ThreadOnly bool
}

// Limits on what the first phase reports.
const (
	invalidMax  = 20
	warningsMax = 20
)

// parser is the first phase of an import. Positions count messages from 1.
type parser struct {
	*Options
	index *index

	count  uint64
	hasIDs bool
	latest time.Time
	warned map[string]bool
}

// run parses all of in, writes the entries to spool and adds them to the index.
func (p *parser) run(in io.Reader, spool io.Writer) error {
	objects, err := newSplitter(in, p.Encoding)
	if err != nil {
		return err
	}
	buffer := bufio.NewWriterSize(spool, 64<<10)
	entries := gob.NewEncoder(buffer)
	var invalid []error
	for len(invalid) < invalidMax {
		object, line, err := objects.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			invalid = append(invalid, err)
			break
		}
		if bytes.Contains(object, []byte("\ufffd")) {
			p.warn(line, "U+FFFD stands for a character that could not be decoded; check the file's encoding")
		}
		e, err := p.add(object, line)
		if err != nil {
			invalid = append(invalid, err)
		} else if err := errors.Join(p.index.err, entries.Encode(e)); err != nil {
			return fmt.Errorf("write temporary file: %w", err)
		}
		p.Progress("reading", p.count, 0)
	}
	if p.count == 0 && len(invalid) == 0 {
		p.Report("warning: the input has no messages")
	}
	if len(invalid) == invalidMax {
		invalid = append(invalid, fmt.Errorf("stopped after %d invalid messages", invalidMax))
	}
	return errors.Join(append(invalid, buffer.Flush())...)
}

func (p *parser) add(object []byte, line int) (*entry, error) {
	p.count++
	m, err := ParseMessage(object, line, p.Dates, nil)
	if err != nil {
		return nil, err
	}
	e := &entry{Line: line, From: m.From}
	p.hasIDs = p.hasIDs || m.ID != ""
	err = p.resolveReply(m, e)
	if m.Thread != "" && m.Thread != m.ID {
		e.Root, e.ThreadOnly = p.index.positionOf(m.Thread), m.ThreadOnly
		if e.Root == 0 {
			p.warn(line, `ignoring a "thread" that is not the "id" of an earlier message`)
		} else {
			e.Root = p.index.joinThread(p.count, e.Root)
		}
	}
	if m.ID != "" {
		p.index.addID(m.ID, p.count)
		p.warn(line, `"id" is not stored; "reply_to" is read as the "id" of an earlier message`)
	}
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", line, err)
	}
	for _, name := range m.Unknown {
		p.warn(line, fmt.Sprintf("ignoring the unknown field %.60q", name))
	}
	if m.Text == "" && len(m.Data) == 0 && len(m.Media) == 0 && m.Card == nil {
		p.warn(line, "the message is empty")
	}
	if m.At.Before(p.latest) {
		p.warn(line, "the message is older than the one before it; messages are stored in file order")
	}
	p.latest = m.At
	p.index.addLine(p.count, originOf(m.From, m.At), m.digest())

	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // escaping could take a message past the server's limits
	err = encoder.Encode(&m.draft)
	e.JSON = out.Bytes()
	return e, err
}

func (p *parser) resolveReply(m *Message, e *entry) (err error) {
	switch {
	case m.ReplyTo == "":
	case p.hasIDs:
		e.Target = p.index.positionOf(m.ReplyTo)
		if e.Target == 0 && m.ReplyTo != "0" {
			e.Missing = m.ReplyTo
		}
	default:
		e.Seq, err = strconv.ParseUint(m.ReplyTo, 10, 64)
		if err != nil {
			return fmt.Errorf(`"reply_to" is %.60q: expected a sequence number, because the messages have no "id"`, m.ReplyTo)
		}
	}
	return nil
}

// warn reports each warning once, for the first line that it applies to.
func (p *parser) warn(line int, text string) {
	if !p.warned[text] && len(p.warned) < warningsMax {
		p.warned[text] = true
		p.Report(fmt.Sprintf("line %d: warning: %s", line, text))
	}
}
