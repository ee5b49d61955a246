package node

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func serveThreePieces(w http.ResponseWriter, r *http.Request) {
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(make([]byte, 3*filePiece)))
}

func TestFilesMoveOnePieceInEachTurn(t *testing.T) {
	const size = 3 * filePiece
	upload, w := bytes.NewReader(make([]byte, size)), httptest.NewRecorder()
	moved, turns := 0, 0
	turn := func() {
		now := size - upload.Len() + w.Body.Len()
		if now-moved > filePiece {
			t.Errorf("%d bytes moved in one turn", now-moved)
		}
		moved, turns = now, turns+1
	}
	paced(turn, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if turns == 0 {
			t.Error("the request started without a turn")
		}
		_, _ = io.Copy(io.Discard, r.Body)
		serveThreePieces(w, r)
	})).ServeHTTP(w, httptest.NewRequest(http.MethodPut, "/", upload))
	turn()
	if moved != 2*size {
		t.Errorf("%d bytes moved, want %d", moved, 2*size)
	}
}

func TestStalledTransfersDelayNoDownload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		receive := func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }
		var stalled sync.WaitGroup
		for range 50 {
			stalled.Go(func() { request(t, serveThreePieces, "GET / HTTP/1.1", func(net.Conn) {}) })
			stalled.Go(func() { request(t, receive, "PUT / HTTP/1.1\r\nContent-Length: 100", func(net.Conn) {}) })
		}
		synctest.Wait()
		began, got := time.Now(), int64(0)
		request(t, serveThreePieces, "GET / HTTP/1.1", func(c net.Conn) { got, _ = io.Copy(io.Discard, c) })
		if waited := time.Since(began); waited > 0 || got < 3*filePiece {
			t.Errorf("%d bytes arrived after %v of simulated time", got, waited)
		}
		time.Sleep(2 * answerTimeout) // ends the stalled ones
		stalled.Wait()
	})
}

func TestPausesDoNotCountAgainstTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pace{began: time.Now()}
		before := time.Until(p.due())
		p.await(func() { time.Sleep(time.Hour) })
		if left := time.Until(p.due()); left != before {
			t.Errorf("the client has %v left after a pause, want %v", left, before)
		}
	})
}
