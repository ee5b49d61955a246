package bench

import (
	"errors"
	"testing"
	"time"
)

func TestFleetMeasuresThreeRates(t *testing.T) {
	t.Parallel()
	o := fitOptions()
	o.Executable, o.Data = buildServer(t), t.TempDir()
	untilMeasured(t, 2*time.Second, func(window time.Duration) error {
		o.Duration = window
		r, err := Fleet(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"model_error_pct_msg", "model_error_pct_return"} {
			if _, ok := r.Rows[0].Metrics[name]; !ok || r.Params["check_rate"] != 225.0 {
				return errors.New("no " + name + " at the third rate")
			}
		}
		return nil
	})
}
