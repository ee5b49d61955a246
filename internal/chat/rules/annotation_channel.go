package rules

import (
	"cmp"
	"slices"

	"github.com/parleychat/parley"
)

// OwnAnnotation is a personal value in a channel. As with reactions, it is stored in its user's Follower
// row, and the message has only counts. A row that has or had such values ends with:
//
//	0 (5)  settled (5)  each: sequence (5)  type (1)  value (text)
//
// They are ordered by sequence and type. Messages up to settled take no more values from this user.
type OwnAnnotation struct {
	Seq   parley.Seq
	Type  parley.AnnotationType
	Value string
}

// OwnAnnotationsMax limits the values in a Follower row. It is part of the rules.
const OwnAnnotationsMax = 200

func compareOwn(a, b OwnAnnotation) int {
	return cmp.Or(cmp.Compare(a.Seq, b.Seq), cmp.Compare(a.Type, b.Type))
}

func (f *Follower) appendAnnotated(b []byte) []byte {
	if len(f.Annotated) == 0 && f.annotationsSettled == 0 {
		return b
	}
	b = append40(append40(b, 0), uint64(f.annotationsSettled))
	for _, own := range f.Annotated {
		b = AppendText(append(append40(b, uint64(own.Seq)), byte(own.Type)), own.Value)
	}
	return b
}

// readAnnotated reads what follows the 0.
func (f *Follower) readAnnotated(d *Decoder) {
	f.annotationsSettled = parley.Seq(d.u40())
	d.Bad = d.Bad || (len(d.Rest) == 0 && f.annotationsSettled == 0)
	var last OwnAnnotation
	for len(d.Rest) > 0 && !d.Bad {
		own := OwnAnnotation{parley.Seq(d.u40()), parley.AnnotationType(d.U8()), d.Text()}
		d.Bad = d.Bad || annotationTypes[own.Type] == nil || own.Value == "" || compareOwn(last, own) >= 0
		f.Annotated, last = append(f.Annotated, own), own
	}
}

func (f *Follower) valueOf(seq parley.Seq, t parley.AnnotationType) string {
	if i, ok := slices.BinarySearchFunc(f.Annotated, OwnAnnotation{Seq: seq, Type: t}, compareOwn); ok {
		return f.Annotated[i].Value
	}
	return ""
}

// put replaces a value, or removes it if the new one is empty. A value that no longer fits stays counted.
func (f *Follower) put(own OwnAnnotation) {
	i, ok := slices.BinarySearchFunc(f.Annotated, own, compareOwn)
	if ok {
		f.Annotated = slices.Delete(f.Annotated, i, i+1)
	}
	if own.Value != "" {
		f.Annotated = slices.Insert(f.Annotated, i, own)
	}
	if len(f.Annotated) > OwnAnnotationsMax {
		f.annotationsSettled, f.Annotated = f.Annotated[0].Seq, f.Annotated[1:]
	}
}

// AddOwn completes a message of a channel with the follower's own reaction and values.
func (f *Follower) AddOwn(seq parley.Seq, to *parley.Amended) {
	for i := range to.Reactions {
		r := &to.Reactions[i]
		r.Mine = r.Mine || slices.Contains(f.Reacted, Reacted{seq, r.Emoji})
	}
	for i := range to.Annotations {
		if value := f.valueOf(seq, to.Annotations[i].Type); value != "" {
			to.Annotations[i].Value = []byte(value)
		}
	}
}
