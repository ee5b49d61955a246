// Package outside uses Parley as another module does. It compiles only after TestReleasedGoExamples has replaced each
// comment that names a page of the manual with that page's code.
package outside

import (
	"reflect"
	"testing"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
