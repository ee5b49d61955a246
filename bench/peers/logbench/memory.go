package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"github.com/parleychat/parley/logs"
)

// measureMemory appends records to the logs in turn, and reports the memory of the whole process while the store is still open.
func measureMemory(dir string, logCount, records int) (row string, err error) {
	store, err := logs.Open(dir, nil)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	var taken atomic.Int64
	err = parallel(256, func(int) error {
		var batch [10]logs.Entry
		for {
			end := int(taken.Add(int64(len(batch))))
			if end > records {
				return nil
			}
			for i := range batch {
				log := (end - i) % logCount
				batch[i] = logs.Entry{Log: logName(log), Data: record(log, uint64(end))}
			}
			if _, err := store.AppendBatch(context.Background(), batch[:]); err != nil {
				return err
			}
		}
	})
	if err != nil {
		return "", err
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return "", err
	}
	var kib [2]int
	for i, field := range []string{"VmRSS:", "VmHWM:"} {
		_, value, _ := strings.Cut(string(status), field)
		if _, err := fmt.Sscan(value, &kib[i]); err != nil {
			return "", fmt.Errorf("%s %w", field, err)
		}
	}
	return fmt.Sprintf("| %d logs | %d MiB resident at the end, %d MiB at the peak |\n", logCount, kib[0]>>10, kib[1]>>10), nil
}
