package node

import "time"

// expiredHeader tells a standalone store that the gateway which forwards /readyz has no valid certificate.
const expiredHeader = "Parley-Certificate-Expired"

// certificateExpired leaves a server in rotation, because a certificate authority must reach it.
var certificateExpired = reason{"certificate_expired", "the TLS certificate has expired, or none has been issued for --domain yet", false}

func (p *ports) certificateReasons() []reason {
	return expiryReasons(p.stats().Front.CertificateExpires)
}

// expiryReasons takes the zero time for a port without TLS.
func expiryReasons(expires time.Time) []reason {
	if expires.IsZero() || time.Now().Before(expires) {
		return nil
	}
	return []reason{certificateExpired}
}
