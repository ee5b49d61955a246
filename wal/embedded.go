package wal

import "runtime"

// SetEmbedded marks the log of a store that is part of a program which may run only briefly.
func (o *Options) SetEmbedded() {
	o.embedded = true
}

// removeSpares removes the files of a closed log that hold no needed record. The next Open must write
// new ones, so a log that has not filled a file keeps them. The file that the end mark names always stays.
func (l *Log) removeSpares() {
	l.mu.Lock()
	if l.rotated {
		l.worn = l.number
		if l.next != nil {
			l.free, l.next = append(l.free, l.next), nil
		}
	}
	l.mu.Unlock()
	l.dropExcess() // the next Open recycles what it cannot remove
}

// gatherYields limits how often the committer yields before a frame.
const gatherYields = 8

// gather lets runnable callers join a frame that is much smaller than recent ones. It uses no timer, and
// stops as soon as nobody has come. A lone writer's frames soon make crowd too small for any yield.
func (l *Log) gather() {
	for i, before := 0, 0; i < gatherYields && l.crowd > 4; i++ {
		l.mu.Lock()
		count, waiting := l.open.count, len(l.sealed) > 0
		l.mu.Unlock()
		if waiting || count == before || count >= l.crowd/2 {
			return
		}
		before = count
		runtime.Gosched()
	}
}
