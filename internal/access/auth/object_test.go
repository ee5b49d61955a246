package auth

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestParseObject(t *testing.T) {
	got, err := parseObject([]byte(`{"a":1e999,"A":[9007199254740993,"1",null],"name":"cut \ud83d"}`))
	want := map[string]any{"a": json.Number("1e999"), "A": []any{json.Number("9007199254740993"), "1", nil}, "name": "cut \ufffd"}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
	nested := func(depth int) string { return strings.Repeat(`{"a":`, depth-1) + "1" + strings.Repeat("}", depth-1) }
	for text, valid := range map[string]bool{
		nested(depthMax): true, nested(depthMax + 1): false, "null": false, `{"a":1,"\u0061":1}`: false,
		`{"a":[{"\ud83d":1,"\ud83e":1}]}`: false, "{\"a\":\"\xff\"}": false,
	} {
		if _, err := parseObject([]byte(text)); (err == nil) != valid {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
