package wal

import "slices"

// Renew has every file that there is now deleted, rather than used again, once its records
// are trimmed, and has records go to a new one as soon as that is made. Otherwise what was
// trimmed stays on the disk until a later use of the file writes over it, which on a quiet
// server is never.
func (l *Log) Renew() {
	l.mu.Lock()
	l.worn = l.number
	l.mu.Unlock()
	l.wantFile()
}

// Renewed reports whether all files that there were at Renew are gone. The file with the
// newest record is not before another has a newer one, and is trimmed.
func (l *Log) Renewed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := func(f *file) bool { return f != nil && f.number <= l.worn }
	return !old(l.current) && !old(l.next) && !old(l.deleting) && !slices.ContainsFunc(l.full, old) && !slices.ContainsFunc(l.free, old)
}

// leavesWorn reports whether the current file is to take no more records, and another is
// ready. The lock is held.
func (l *Log) leavesWorn() bool {
	return l.current.number <= l.worn && l.next != nil && l.next.number > l.worn
}

// takeExcess takes a file that is not to be used again: it is worn, or a start after crashes
// left it beyond the bound. Nil where there is none.
func (l *Log) takeExcess() *file {
	l.mu.Lock()
	defer l.mu.Unlock()
	over := l.files() > l.opts.FilesMax
	i := slices.IndexFunc(l.free, func(f *file) bool { return over || f.number <= l.worn || l.surplus(f) })
	if l.deleting = nil; i < 0 {
		return nil
	}
	l.deleting = l.free[i]
	l.free = slices.Delete(l.free, i, i+1)
	return l.deleting
}
