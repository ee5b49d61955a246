package node

import (
	"time"

	"github.com/parleychat/parley/internal/access/autotls"
)

// expiredHeader tells a standalone store that the gateway which forwards /readyz has no valid certificate.
const expiredHeader = "Parley-Certificate-Expired"

// certificateExpired leaves a server in rotation, because a certificate authority must reach it.
var certificateExpired = reason{"certificate_expired", "the TLS certificate has expired, or none has been issued for --domain yet", false}

var certificateFailing = reason{
	"certificate_failing", "the TLS certificate is not for --domain, or requests to its authority keep failing; see the log", false,
}

func (p *ports) certificateReasons() []reason {
	why := expiryReasons(p.stats().Front.CertificateExpires)
	if p.certificateFailing() {
		why = append(why, certificateFailing)
	}
	return why
}

func (p *ports) certificateFailing() bool { return p.data != "" && autotls.Failing(p.data) }

// expiryReasons takes the zero time for a port without TLS.
func expiryReasons(expires time.Time) []reason {
	if expires.IsZero() || time.Now().Before(expires) {
		return nil
	}
	return []reason{certificateExpired}
}
