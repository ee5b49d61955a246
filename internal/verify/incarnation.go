package verify

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
)

const (
	incarnationFile = "INCARNATION"
	tearFile        = "TORN"
)

// checkIncarnation holds the file to docs/internals/format/incarnation.md. A folder may be
// without it: then a new incarnation begins.
func (f *folder) checkIncarnation(name string) error {
	file, err := f.fs.Open(f.fs.PathJoin(f.dir, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var b [40]byte
	_, err = io.ReadFull(file, b[:])
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		f.report.flaw("%s: too short", name)
		err = nil
	case err != nil:
	case string(b[:8]) != "PARLYINC" || crc32.Update(crc32.Checksum(b[:12], castagnoli), castagnoli, b[16:]) != binary.LittleEndian.Uint32(b[12:]):
		f.report.flaw("%s: corrupt; remove this file to start a new incarnation", name)
	case binary.LittleEndian.Uint32(b[8:]) != 1:
		f.report.flaw("%s: unknown version %d", name, binary.LittleEndian.Uint32(b[8:]))
	}
	return errors.Join(err, file.Close())
}
