package segment

import "github.com/parleychat/parley"

// Within reports whether all rows and messages of a segment are in the partitions from one up
// to, but excluding, another. It reads the last block of each.
func (r *Reader) Within(from, to parley.PartitionID) (bool, error) {
	if n := r.rowBlocks(); n > 0 {
		if parseKey(r.rowKey(0)).Partition < from {
			return false, nil
		}
		c := rowCursor{scan: scan{r: r, limit: r.blocks}, block: n - 1}
		for ok, err := c.next(); ok || err != nil; ok, err = c.next() {
			if err != nil || c.Partition >= to {
				return false, err
			}
		}
	}
	if n := r.messageBlocks(); n > 0 {
		if first, _ := r.blockStart(0); first.Partition < from {
			return false, nil
		}
		c := runCursor{scan: scan{r: r, limit: r.end}, block: n - 1}
		for ok, err := c.next(); ok || err != nil; ok, err = c.next() {
			if err != nil || c.piece.Partition >= to {
				return false, err
			}
		}
	}
	return true, nil
}

// Within is Reader.Within for the messages of the directory's segment.
func (d *Directory) Within(from, to parley.PartitionID) (bool, error) {
	if d.leaves == 0 {
		return true, nil
	}
	if first, _ := d.start(0); first.Partition < from {
		return false, nil
	}
	b, off := make([]byte, leafSize), int64(d.leaves-1)*leafSize
	if err := d.readAt(b, off); err != nil {
		return false, err
	}
	_, last, err := d.parseLeaf(b, off, Key{Partition: to})
	return err == nil && last.Partition < to, err
}
