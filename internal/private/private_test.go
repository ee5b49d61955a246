package private_test

import (
	"testing"

	"github.com/parleychat/parley/wal"
)

// callWithZero needs no name for the parameter's type. Like another module, this file does not import package private.
func callWithZero[T any](f func(T)) {
	var zero T
	f(zero)
}

func TestInferredKeyIsRefused(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a call with the zero key succeeded")
		}
	}()
	callWithZero(new(wal.Options).SetEmbedded)
}
