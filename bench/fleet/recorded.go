package fleet

import (
	_ "embed"
	"encoding/json"
	"fmt"
)

// recordedText has the files of docs/bench that the model uses, by name. "make capacity" writes it.
//
//go:embed recorded.json
var recordedText []byte

// Recorded returns the results that were recorded in the source tree of this build.
func Recorded() (Measurements, error) {
	var files map[string]json.RawMessage
	if err := json.Unmarshal(recordedText, &files); err != nil {
		return nil, fmt.Errorf("fleet: recorded.json: %w", err)
	}
	m := Measurements{}
	for name, text := range files {
		if err := m.add(name, text); err != nil {
			return nil, fmt.Errorf("fleet: recorded.json: %s: %w", name, err)
		}
	}
	return m, nil
}
