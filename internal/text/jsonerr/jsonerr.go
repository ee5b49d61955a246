// Package jsonerr words the errors of encoding/json for callers who do not use Go.
package jsonerr

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// Explain returns the field, the value's type and the expected type, if err is about a value of the wrong type.
func Explain(err error) (string, bool) {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok || wrong.Field == "" {
		return "", false
	}
	field := wrong.Field[strings.LastIndex(wrong.Field, ".")+1:] // the rest can name Go's embedded structs
	return fmt.Sprintf("%s: expected %s, got %.40s", field, expected(wrong.Type), wrong.Value), true
}

func expected(t reflect.Type) string {
	switch zero := reflect.Zero(t); {
	case zero.CanInt() || zero.CanUint():
		return "an integer"
	case zero.CanFloat():
		return "a number"
	case t.Kind() == reflect.Bool:
		return "true or false"
	case t.Kind() == reflect.String:
		return "a string"
	case t.Kind() == reflect.Slice:
		return "an array"
	}
	return "an object"
}
