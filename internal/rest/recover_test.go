package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestFailedHandlerAnswers500(t *testing.T) {
	var logged error
	w := httptest.NewRecorder()
	recovering(w, func(err error) { logged = err }, func(w http.ResponseWriter) {
		w.WriteHeader(http.StatusOK)
		_ = formats()["json"].Marshal(w, time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC))
	})
	if w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), `"name":"unavailable"`) {
		t.Errorf("status %d, body %s", w.Code, w.Body)
	}
	if logged == nil || !strings.Contains(logged.Error(), "year outside of range") {
		t.Errorf("logged %v", logged)
	}
}
