package shard

import (
	"reflect"
	"testing"
	"time"
)

func TestCodecReuse(t *testing.T) {
	type inner struct{ At time.Time }
	type value struct {
		Text  string
		Inner *inner
		Map   map[int][]inner
	}
	at := inner{time.Unix(5, 0).UTC()}
	for round := range 4 {
		for _, want := range []value{{}, {"a\xff", &at, map[int][]inner{1: {at}, 2: {at, at}}}, {Text: "b"}} {
			body, err := encode(&want)
			if err != nil {
				t.Fatal(err)
			}
			if round == 2 { // a failure discards the decoder, so a new one reads a used encoder's output
				for n := range body {
					if decode(body[:n], new(value)) == nil {
						t.Fatalf("decoded %d of %d bytes", n, len(body))
					}
				}
			}
			var got value
			if err := decode(body, &got); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("got %v, %v; want %v", got, err, want)
			}
		}
	}
}
