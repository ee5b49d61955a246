package kafkatest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"

	"github.com/parleychat/parley/internal/test/testenv"
)

// Record is a Kafka record as kcat prints it.
type Record struct {
	Partition int
	Offset    int64
	Key       string
	Value     string   `json:"payload"`
	Headers   []string // names and values in turn
}

// Header returns the value of a header, or "" if the record has none of that name.
func (r *Record) Header(name string) string {
	for i := 0; i+1 < len(r.Headers); i += 2 {
		if r.Headers[i] == name {
			return r.Headers[i+1]
		}
	}
	return ""
}

// Read returns all records of a topic, those of each partition in order. It fails if the
// topic does not exist.
func (b *Broker) Read(topic string) ([]Record, error) {
	out, err := b.Kcat(nil, "-C", "-t", topic, "-o", "beginning", "-e", "-q", "-J", "-X", "fetch.wait.max.ms=10")
	var records []Record
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		records = append(records, Record{})
		err = d.Decode(&records[len(records)-1])
	}
	return records, err
}

// Kcat runs kcat against the broker and returns its output.
func (b *Broker) Kcat(input []byte, args ...string) ([]byte, error) {
	timeout := testenv.Patience
	if testenv.Long() {
		timeout *= 10 // the crash test reads millions of records
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var stderr bytes.Buffer
	p := exec.CommandContext(ctx, "kcat", append([]string{"-F", os.DevNull, "-b", b.Address()}, args...)...) // without the user's own settings
	p.Stdin, p.Stderr = bytes.NewReader(input), &stderr
	out, err := p.Output()
	if err != nil {
		return nil, fmt.Errorf("kcat %v: %w\n%s", args, err, &stderr)
	}
	return out, nil
}
