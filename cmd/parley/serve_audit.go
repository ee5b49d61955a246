package main

import (
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/node"
)

// auditFlags are those of the audit log.
type auditFlags struct {
	mode      string
	retention time.Duration
}

func (s *auditFlags) add(f *pflag.FlagSet) {
	f.StringVar(&s.mode, "audit", "false",
		"record what API keys read and change, for GET /v1/admin/audit; the `mode` --audit=all also records their sends and imports")
	f.Lookup("audit").NoOptDefVal = "true"
	f.DurationVar(&s.retention, "audit-retention", rest.DefaultAuditRetention,
		"how long --audit keeps a record, whatever --retention is; at least 1h")
}

func (s *auditFlags) apply(_ *pflag.FlagSet, c *node.Config) error {
	if s.retention < rest.AuditRetentionMin {
		return usagef("--audit-retention (%v) must be at least 1h", s.retention)
	}
	switch mode := strings.ToLower(s.mode); mode {
	case "true", "1", "yes", "on", "all":
		c.Audit = rest.AuditOptions{Enabled: true, Sends: mode == "all", Retention: s.retention}
	case "false", "0", "no", "off":
	default:
		return usagef("--audit (%q) must be true, false or all", s.mode)
	}
	return nil
}
