package unattended

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/tiering/object"
)

func startAfterLoss(t *testing.T, location string) *Start {
	s := &Start{Config: Config{Location: location}, Data: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	must(t, os.WriteFile(filepath.Join(s.Data, logend.LossFile), []byte("1"), 0o600))
	return s
}

func TestAfterLossRefusesAnUnmountedLocation(t *testing.T) {
	for name, location := range map[string]string{"missing": filepath.Join(t.TempDir(), "backups"), "empty": t.TempDir()} {
		s := startAfterLoss(t, location)
		if err := s.AfterLoss(t.Context()); err != nil {
			t.Errorf("%s, before the first backup: %v", name, err)
		}
		_, err := backUp(t.Context(), object.NewMemory(time.Now), s.Data, ours, time.Now())
		must(t, err)
		if err := s.AfterLoss(t.Context()); !errors.Is(err, errUnmounted) || !strings.Contains(err.Error(), withoutLocation) {
			t.Errorf("%s, after a backup: %v", name, err)
		}
	}
}

// firstLine keeps the first line of a log, and then calls stop.
type firstLine struct {
	text string
	stop func()
}

func (l *firstLine) Write(line []byte) (int, error) {
	if l.text == "" {
		l.text = string(line)
	}
	l.stop()
	return len(line), nil
}

func TestAfterLossWarnsWhileItWaits(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer bucket.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s, log := startAfterLoss(t, "s3://backups?region=us-east-1&style=path&endpoint="+bucket.URL), &firstLine{stop: cancel}
	s.Logger = slog.New(slog.NewTextHandler(log, nil))
	err := s.AfterLoss(ctx)
	if !errors.Is(err, context.Canceled) || !strings.Contains(log.text, "level=WARN") || !strings.Contains(log.text, withoutLocation) {
		t.Errorf("the start logs %q, and returns %v", log.text, err)
	}
}
