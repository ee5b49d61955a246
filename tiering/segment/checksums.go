package segment

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

// CheckSums verifies the checksums of a segment, which cover all its bytes. Unlike Verify, it decodes nothing and reads each
// byte once and in order, so it can check a file while that is copied. It returns a *CorruptError or the error of r.
func CheckSums(name string, r io.Reader, size int64) error {
	file := &Reader{named: named{name: name}}
	if size < headerSize+footerSize {
		return file.corrupt(size, "file too short (%d bytes)", size)
	}
	head := make([]byte, headerSize)
	if _, err := io.ReadFull(r, head); err != nil {
		return err
	}
	id, first, err := file.parseHeader(head)
	if err != nil {
		return err
	}
	if namedFirst, namedID, _ := ParseFileName(name); namedFirst != first || namedID != id {
		return file.corrupt(16, "header covers segments %d to %d", first, id)
	}
	footerAt := size - footerSize
	end, ahead, err := skipBlocks(r, id, footerAt)
	if err != nil {
		return err
	}
	r = io.MultiReader(bytes.NewReader(ahead), r)
	sum := crc32.New(castagnoli)
	if _, err := io.CopyN(sum, r, footerAt-end); err != nil {
		return err
	}
	foot := make([]byte, footerSize)
	if _, err := io.ReadFull(r, foot); err != nil {
		return err
	}
	if string(foot[footerSize-8:]) != footMagic {
		return file.corrupt(footerAt, "missing footer")
	}
	if crc32.Update(sum.Sum32(), castagnoli, foot[:footerSize-12]) != binary.LittleEndian.Uint32(foot[footerSize-12:]) {
		return file.corrupt(end, "bad block or index")
	}
	return nil
}

// skipBlocks reads the valid blocks after the header. It returns where they end, and the bytes that it has read from there on.
// Those begin the indexes, unless a block is corrupt: then the footer's checksum does not match them.
func skipBlocks(r io.Reader, id uint64, footerAt int64) (end int64, ahead []byte, err error) {
	b := make([]byte, blockHeaderSize)
	for end = headerSize; ; end += int64(len(b)) {
		b = b[:blockHeaderSize] // the footer is longer, so these bytes exist
		if _, err := io.ReadFull(r, b); err != nil {
			return 0, nil, err
		}
		size := blockHeaderSize + int64(binary.LittleEndian.Uint32(b[4:]))
		if b[9] == kindRows {
			size = (size + sector - 1) / sector * sector
		}
		if size > min(blockMax+sector, footerAt-end) {
			return end, b, nil
		}
		b = slices.Grow(b, int(size)-len(b))[:size]
		if _, err := io.ReadFull(r, b[blockHeaderSize:]); err != nil {
			return 0, nil, err
		}
		if binary.LittleEndian.Uint32(b) != blockSum(id, end, b[4:]) {
			return end, b, nil
		}
	}
}

// CheckDirectorySums is CheckSums for the file that WriteDirectory has made of the segment with an ID.
func CheckDirectorySums(name string, id uint64, r io.Reader, size int64) error {
	file := named{name: name}
	leaves := (size - directoryFooterSize) / (leafSize + leafStartSize)
	if size < directoryFooterSize || leaves*(leafSize+leafStartSize)+directoryFooterSize != size {
		return file.corrupt(size, "invalid directory size (%d bytes)", size)
	}
	leaf := make([]byte, leafSize)
	for at := int64(0); at < leaves*leafSize; at += leafSize {
		if _, err := io.ReadFull(r, leaf); err != nil {
			return err
		}
		if binary.LittleEndian.Uint32(leaf) != blockSum(id, at, leaf[4:]) {
			return file.corrupt(at, "bad directory leaf")
		}
	}
	root := make([]byte, size-leaves*leafSize)
	if _, err := io.ReadFull(r, root); err != nil {
		return err
	}
	sumAt := len(root) - len(directoryMagic) - 4
	if string(root[sumAt+4:]) != directoryMagic || binary.LittleEndian.Uint32(root[sumAt:]) != crc32.Checksum(root[:sumAt], castagnoli) {
		return file.corrupt(leaves*leafSize, "bad directory root")
	}
	return nil
}
