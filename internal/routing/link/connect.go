package link

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/base/release"
)

// A link begins as an HTTP/1.1 request that is upgraded, so that it shares its
// address with the other things that a gateway asks of the store's process. The
// name has the version; a newer side offers, and takes, the older one too.
const (
	// Path is where a Hub is to be reached.
	Path = "/link"

	localProtocol   = "parley-link/1" // on one machine
	clusterProtocol = "parley-link/2"
)

func protocolOf(cluster bool) string {
	if cluster {
		return clusterProtocol
	}
	return localProtocol
}

// connectTimeout bounds the upgrade and the first frames.
const connectTimeout = 5 * time.Second

// ask upgrades a fresh connection to the process that holds the store. What
// follows is read from the reader. named says whether the store has named its release.
func ask(conn net.Conn, protocol string) (from io.Reader, named bool, err error) {
	if err := conn.SetDeadline(time.Now().Add(connectTimeout)); err != nil {
		return nil, false, err
	}
	const request = "GET %s HTTP/1.1\r\nHost: parley\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: 1\r\n%s: %s\r\n\r\n"
	if _, err := fmt.Fprintf(conn, request, Path, protocol, runsHeader, releaseHeader, release.Version()); err != nil {
		return nil, false, err
	}
	r := bufio.NewReader(conn)
	answer, err := http.ReadResponse(r, nil)
	if err != nil {
		return nil, false, err
	}
	switch answer.StatusCode {
	case http.StatusSwitchingProtocols:
		if err := checkRelease("the store", answer.Header); err != nil {
			return nil, false, fmt.Errorf("%w: %w", ErrVersion, err)
		}
		return r, answer.Header.Get(releaseHeader) != "", conn.SetDeadline(time.Time{})
	case http.StatusUpgradeRequired:
		return nil, false, fmt.Errorf("%w: the gateway uses %s, the store uses %s", ErrVersion, protocol, answer.Header.Get("Upgrade"))
	}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 200)) // of an error, as much as is to be had
	return nil, false, fmt.Errorf("link: %s: %s", answer.Status, strings.TrimSpace(string(text)))
}

// ErrVersion reports a process that speaks another version of the link, or whose release is too old.
var ErrVersion = errors.New("link: protocol version mismatch with the store process")

// take answers the request and takes its connection over.
func take(w http.ResponseWriter, r *http.Request, protocol string) (net.Conn, io.Reader, error) {
	if !strings.EqualFold(r.Header.Get("Upgrade"), protocol) {
		w.Header().Set("Upgrade", protocol)
		http.Error(w, "unsupported link version; the store requires "+protocol, http.StatusUpgradeRequired)
		return nil, nil, errors.New("link: gateway requested an unsupported protocol version")
	}
	if err := checkRelease("the gateway", r.Header); err != nil {
		w.Header().Set("Upgrade", fmt.Sprintf("%s (%v)", protocol, err)) // the part of the answer that every release prints
		http.Error(w, err.Error(), http.StatusUpgradeRequired)
		return nil, nil, err
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "cannot upgrade this connection to a gateway link", http.StatusInternalServerError)
		return nil, nil, err
	}
	err = conn.SetDeadline(time.Now().Add(connectTimeout))
	if err == nil {
		const answer = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: 1\r\n%s: %s\r\n\r\n"
		_, err = fmt.Fprintf(conn, answer, protocol, tokenHeader, releaseHeader, release.Version())
	}
	if err = errors.Join(err, conn.SetDeadline(time.Time{})); err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return conn, rw.Reader, nil
}
