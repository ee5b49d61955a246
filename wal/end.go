package wal

import (
	"fmt"
	"time"

	"github.com/parleychat/parley/internal/base/logend"
)

// markEvery is how far the end mark may lag within a file while the log is busy.
const markEvery = time.Second

// endMark keeps the file that shows the loss of a log's newest records. After Open, only the committer uses it.
type endMark struct {
	writer *logend.Writer // nil if the log keeps no mark
	mark   logend.Mark
	at     time.Duration // of the last write, as in frame.began
}

// marksEnd is false for a raft log with other voters, which restore what it loses.
func (l *Log) marksEnd() bool { return !l.elastic() || !l.opts.Elastic.Replicated }

// openMark records the end that recovery has made durable.
func (l *Log) openMark(s *scanner) (err error) {
	if !l.marksEnd() {
		return nil
	}
	l.end.writer, err = logend.Open(l.fs, l.dir)
	if err != nil {
		return err
	}
	if s.end != nil {
		l.end.mark = logend.Mark{Record: uint64(s.next - 1), File: s.end.number}
	}
	return l.end.writer.Write(l.end.mark, true)
}

// advanceMark runs when a frame is durable and not yet acknowledged. It waits for the disk once for each file, and at Close.
func (l *Log) advanceMark(f *frame) error {
	e := &l.end
	if e.writer == nil {
		return nil
	}
	firstInFile := f.count > 0 && f.file.number != e.mark.File
	if f.count > 0 {
		e.mark = logend.Mark{Record: uint64(f.last()), File: f.file.number}
	}
	overdue := !l.opts.Manual && f.began-e.at >= markEvery
	if !firstInFile && !overdue && f.count > 0 {
		return nil
	}
	e.at = f.began
	return e.writer.Write(e.mark, firstInFile || f.final)
}

func (e *endMark) close() {
	if e.writer != nil {
		_ = e.writer.Close() // an older mark is still true
		e.writer = nil
	}
}

// checkEnd returns an ErrShort if the scanned log ends before a mark.
func (s *scanner) checkEnd(m logend.Mark) error {
	if uint64(s.next) > m.Record {
		return nil
	}
	file := "the newest file in " + s.dir
	if m.File != 0 {
		file = s.fs.PathJoin(s.dir, fileName(m.File))
	}
	lost := fmt.Sprintf("the committed records %d to %d and any later ones", max(s.next, s.from), m.Record)
	if uint64(s.from) > m.Record {
		lost = fmt.Sprintf("any records after %d", s.from-1)
	}
	return fmt.Errorf("%w: %s is missing, damaged or an older copy, so the log lacks %s", ErrShort, file, lost)
}
