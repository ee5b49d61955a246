package admin

import (
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"reflect"
	"strings"
	"sync"
	"time"
)

const (
	depthMax  = 128
	warnedMax = 256
)

var (
	warnedMutex sync.Mutex
	warned      = map[string]bool{}
)

// warn logs a likely mistake once.
func warn(message string) {
	warnedMutex.Lock()
	repeated := warned[message]
	if len(warned) >= warnedMax {
		clear(warned)
	}
	warned[message] = true
	warnedMutex.Unlock()
	if !repeated {
		slog.Warn("Parley: " + message)
	}
}

// checkValue refuses a value that would lose its meaning as JSON. The server checks the others, and names the field.
func checkValue(name string, v reflect.Value, depth int) error {
	if !v.IsValid() || (v.Kind() == reflect.Pointer && v.IsNil()) {
		return nil
	}
	if depth > depthMax {
		return fmt.Errorf("%.80s is nested too deeply, or contains itself", name)
	}
	switch v.Interface().(type) {
	case json.Marshaler, encoding.TextMarshaler, []byte:
		return nil
	case io.Reader, error:
		if text, err := marshal(v.Interface()); err != nil || string(text) == "{}" {
			return fmt.Errorf("%s: expected a JSON value, got %T", name, v.Interface())
		}
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return checkValue(name, v.Elem(), depth+1)
	case reflect.Map, reflect.Slice, reflect.Array:
		for key, item := range v.Seq2() {
			if err := checkValue(fmt.Sprintf("%s.%v", name, key), item, depth+1); err != nil {
				return err
			}
		}
	case reflect.Struct:
		return checkFields(name, v, depth)
	case reflect.Func, reflect.Chan:
		return fmt.Errorf("%s: expected a JSON value, got %s", name, v.Type())
	default:
		if v.CanFloat() && (math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0)) {
			return fmt.Errorf("%s: expected a finite number, got %v", name, v)
		}
	}
	return nil
}

// checkFields checks a struct of this package. The application's own structs are left to encoding/json.
func checkFields(name string, v reflect.Value, depth int) error {
	if v.Type().PkgPath() != reflect.TypeFor[Client]().PkgPath() {
		return nil
	}
	for field, value := range v.Fields() {
		key, _, optional := strings.Cut(field.Tag.Get("json"), ",")
		if key == "" || key == "-" {
			continue
		}
		if !optional && field.Type == reflect.TypeFor[time.Time]() && value.IsZero() {
			return fmt.Errorf("%s.%s: expected a time, got the zero value", name, key)
		}
		if err := checkValue(name+"."+key, value, depth+1); err != nil {
			return err
		}
	}
	return nil
}
