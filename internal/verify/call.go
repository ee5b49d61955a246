package verify

import "github.com/parleychat/parley"

// This file has the values of docs/internals/format/annotations.md#voice-and-video.

// validCall checks the length, the phase and the flags.
func validCall(value string) bool {
	return len(value) == 34 && value[0] >= 1 && value[0] <= 5 && value[1] < 4
}

// validShared reports whether a shared type can store a value.
func validShared(kind parley.AnnotationType, value string) bool {
	if kind == parley.AnnotationCall {
		return validCall(value)
	}
	return value == "\x01"
}

func isFinal(kind parley.AnnotationType, value string) bool {
	return kind == parley.AnnotationCall && validCall(value) && value[0] >= 3
}

func isCallListing(k annotationKey) bool { return k.kind == parley.AnnotationCall }
