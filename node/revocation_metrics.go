package node

import "github.com/parleychat/parley/internal/cluster/backups/shipping"

var exportedOfRevocationUploads = []metric[shipping.RevocationUpload]{
	level("parley_backup_revocations_failing_seconds",
		"For how long this node has failed to upload erasures and revocations to the location of its last backup; 0 if it does not fail.",
		func(u *shipping.RevocationUpload) int64 { return int64(u.FailingFor().Seconds()) }),
}
