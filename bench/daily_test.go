package bench

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
)

func TestEngineDaily(t *testing.T) {
	o := brief(t, SemanticsFull, LocalityHot)
	if _, err := EngineDaily(t.Context(), o); !errors.Is(err, ErrOptions) {
		t.Errorf("with a number of messages: %v", err)
	}
	o.Messages, o.Duration, o.HeadSize = 0, 600*time.Millisecond, 16<<20
	if _, err := EngineDaily(t.Context(), o); !errors.Is(err, ErrOptions) {
		t.Errorf("with reads that are due within a period: %v", err)
	}
	o.Late = time.Hour
	r, err := EngineDaily(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() || r.Metrics["peak_msgs_per_s"] <= 0 {
		t.Errorf(strict.Marker+"violations %v, metrics %v", r.Violations, r.Metrics)
	}
	r.Series = append(r.Series, Interval{At: 100, Debt: 12345}) // a stalled machine may have made none
	var picture strings.Builder
	if err := r.WriteSVG(&picture); err != nil || !strings.Contains(picture.String(), "compaction debt, MiB: max 12345") {
		t.Errorf("%v: %s", err, &picture)
	}
}
