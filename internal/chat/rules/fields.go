package rules

import "slices"

// fields extend a layout whose flag bits are used up: a send's extras, a conversation's row, the row of its bans
// and a change. They need Version6. Tags ascend, and the list is never empty:
//
//	length (2), then each field: tag (1)  length (2)  value
//
// The type holds the bytes after the first length. Each layout has its own tags, which start at 1.
type fields []byte

const fieldHeaderSize = 1 + 2

// cut splits off the first field of a valid list.
func (f fields) cut() (tag uint8, value []byte, rest fields) {
	end := fieldHeaderSize + int(f[1]) + int(f[2])<<8
	return f[0], f[fieldHeaderSize:end:end], f[end:]
}

// get returns the value of a field, which shares the list's memory, or nil if there is none.
func (f fields) get(tag uint8) []byte {
	for len(f) > 0 {
		t, value, rest := f.cut()
		if t == tag {
			return value
		}
		f = rest
	}
	return nil
}

func (f fields) has(tag uint8) bool { return f.get(tag) != nil }

// present is the value of a field that has none.
var present = []byte{}

// with returns a copy in which a field has a value. A nil value removes the field.
func (f fields) with(tag uint8, value []byte) fields {
	after := f
	for len(after) > 0 && after[0] < tag {
		_, _, after = after.cut()
	}
	out := slices.Clone(f[:len(f)-len(after)])
	if len(after) > 0 && after[0] == tag {
		_, _, after = after.cut()
	}
	if value != nil {
		out = append(AppendU16(append(out, tag), uint16(len(value))), value...)
	}
	return append(out, after...)
}

func (f fields) appendTo(b []byte) []byte { return append(AppendU16(b, uint16(len(f))), f...) }

// fields reads a list. valid must reject unknown tags, because a reader that skipped one would apply other rules.
func (d *Decoder) fields(valid func(tag uint8, value []byte) bool) fields {
	all := d.take(int(d.U16()))
	list, last := Decoder{Rest: all, Bad: d.Bad || len(all) == 0}, uint8(0)
	for len(list.Rest) > 0 && !list.Bad {
		tag := list.U8()
		value := list.take(int(list.U16()))
		list.Bad = list.Bad || tag <= last || !valid(tag, value)
		last = tag
	}
	if list.Bad {
		d.Bad = true
		return nil
	}
	return all
}
