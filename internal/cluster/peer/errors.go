package peer

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/cluster/replica"
)

// Why a connection is refused. Each needs an operator, and is logged on both sides.
var (
	ErrCertificate  = errors.New("wrong certificate")
	ErrTLSMismatch  = errors.New("TLS mismatch")
	ErrOtherCluster = errors.New("other cluster")
	ErrDuplicateID  = errors.New("duplicate member ID")
	ErrIncompatible = release.ErrIncompatible
	ErrDevMismatch  = errors.New("development mode mismatch")
)

// ErrSilent is the error for a connection that is accepted but not answered, as by a frozen process.
var ErrSilent = errors.New("no answer to the handshake")

// Unanswered reports whether a failed request leaves it open whether the node runs.
func Unanswered(err error) bool {
	_, unresolved := errors.AsType[*net.DNSError](err)
	failure, ok := errors.AsType[net.Error](err)
	return unresolved || (ok && failure.Timeout()) || errors.Is(err, ErrWrongNode)
}

var (
	errNotPeer    = errors.New("the other side does not speak Parley's cluster protocol; check that the address is that of --cluster-listen")
	errNotRunning = errors.New("the node belongs to no cluster yet")
)

// codes are the errors that keep their identity on the wire.
var codes = map[string]error{
	"tls_mismatch": ErrTLSMismatch, "other_cluster": ErrOtherCluster, "duplicate_id": ErrDuplicateID, "incompatible": ErrIncompatible,
	"not_running": errNotRunning, "not_leader": replica.ErrNotLeader, "pending": replica.ErrPending, "not_allowed": parley.NotAllowed,
	"dev_mismatch": ErrDevMismatch, "wrong_node": ErrWrongNode,
}

// remoteError is an error that the other side reported.
type remoteError struct {
	Code    string `json:"code,omitempty"`
	Message string `json:"message"`

	cluster replica.ID // of the other side
}

func (e *remoteError) Error() string { return e.Message }
func (e *remoteError) Unwrap() error { return codes[e.Code] }

func toRemote(err error) *remoteError {
	if err == nil {
		return nil
	}
	for code, kind := range codes {
		if errors.Is(err, kind) {
			return &remoteError{Code: code, Message: err.Error()}
		}
	}
	return &remoteError{Message: err.Error()}
}

// refusal returns which of the errors that need an operator err is, or nil.
func refusal(err error) error {
	kinds := []error{ErrCertificate, ErrTLSMismatch, ErrOtherCluster, ErrDuplicateID, ErrIncompatible, ErrDevMismatch, errNotPeer}
	for _, kind := range kinds {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return nil
}

// explainTLS names the cause of a failed handshake.
func explainTLS(err error) error {
	const advice = "all nodes and gateways need valid --cluster-credentials from the same CA"
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w: the other side's certificate is invalid (%w); %s", ErrCertificate, bad.Err, advice)
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return fmt.Errorf("%w: the other side rejected this one's certificate, "+
			"which is expired, has another name or is from another CA (%w); %s", ErrCertificate, alert.Err, advice)
	}
	if strings.HasPrefix(err.Error(), "tls: client didn't provide a certificate") { // crypto/tls has no value for it
		return fmt.Errorf("%w: the other side has none; %s", ErrCertificate, advice)
	}
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		if string(record.RecordHeader[:]) == magic[:len(record.RecordHeader)] {
			return errOneSidedTLS
		}
		return errNotPeer
	}
	return err
}

var errOneSidedTLS = fmt.Errorf("%w: one side uses TLS and the other plain TCP; set --cluster-credentials on all nodes and gateways",
	ErrTLSMismatch)

const (
	refusalInterval = time.Minute
	refusalsMax     = 64 // logged in one interval
)

// refusalLog logs each kind of refusal once per interval and peer.
type refusalLog struct {
	mu     sync.Mutex
	since  time.Time
	logged map[[3]string]bool
}

func (l *refusalLog) note(logger *slog.Logger, message, peer string, err error) {
	kind := refusal(err)
	if errors.Is(err, ErrWrongNode) {
		kind = ErrWrongNode
	} else if kind == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) > refusalInterval {
		l.since, l.logged = time.Now(), make(map[[3]string]bool)
	}
	if key := [3]string{message, peer, kind.Error()}; !l.logged[key] && len(l.logged) < refusalsMax {
		l.logged[key] = true
		logger.Error(message, "peer", peer, "err", err)
	}
}
