// Package jsonerr words the errors of encoding/json for callers who do not use Go.
package jsonerr

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Explain returns the field, the value's type and the expected type, if err is about a value of the wrong type.
func Explain(err error) (string, bool) {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok || wrong.Field == "" {
		return "", false
	}
	return fmt.Sprintf("%.40s: expected %s, got %.40s", lastName(wrong.Field), expected(wrong.Type), wrong.Value), true
}

// lastName returns the last step of a path that is not an array index.
func lastName(path string) string {
	for _, step := range slices.Backward(strings.Split(path, ".")) {
		if strings.Trim(step, "0123456789") != "" {
			return step
		}
	}
	return path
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
