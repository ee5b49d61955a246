package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/events/push"
)

// Check reports the mistakes for which Open would refuse the configuration, as far as
// that is possible without opening the store. It reads the files that the configuration
// names, but writes nothing, binds no port and contacts no other server.
func (c Config) Check() error {
	c, err := c.withDefaults()
	if err != nil {
		return err
	}
	if datadir.HasRestoredShards(c.Data) {
		return datadir.RestoredShardsError(c.Data)
	}
	if err := member.CheckMeta(c.Data); err != nil {
		return fmt.Errorf("node: %w; start it with --peers", err)
	}
	var hook sendHook
	defer hook.close()
	return errors.Join(hook.build(&c), (&ReplicaConfig{Config: c}).checkConsumers(), c.checkFiles())
}

// Check is Config.Check for OpenReplica.
func (c ReplicaConfig) Check() error {
	if err := c.prepare(); err != nil {
		return err
	}
	credentials, err := peer.Load(c.Credentials)
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	o := member.Options{
		Listen: c.ClusterListen, Peers: c.Peers, Advertise: c.Advertise, Credentials: credentials,
		Zone: c.Zone, Region: c.Region, Replicas: c.replicas(),
	}
	return errors.Join(o.Check(), checkNATS(c.NATS, c.Region, credentials), c.NATS.checkFiles(), c.checkFiles())
}

func (c NATSConfig) checkFiles() error {
	if c.Servers != "" && c.CA != "" {
		if _, err := textfile.CertPool(c.CA); err != nil {
			return fmt.Errorf("--nats-ca: %w", err)
		}
	}
	if c.Servers != "" && c.Credentials != "" {
		if _, err := textfile.Read(c.Credentials); err != nil {
			return fmt.Errorf("--nats-credentials: %w", err)
		}
	}
	return nil
}

// generatedKey returns the path of a key in the data directory, or "" if no start has created it yet.
func (c *Config) generatedKey(name string) string {
	path := filepath.Join(c.Data, name)
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// checkFiles reads the keys and certificates.
func (c *Config) checkFiles() error {
	c.checkRequirements()
	var errs []error
	if info, err := os.Stat(c.Data); err == nil && !info.IsDir() {
		errs = append(errs, fmt.Errorf("--data (%s) is not a directory", c.Data))
	}
	if !c.Dev {
		errs = append(errs, auth.Check(c.Keys, c.authOptions()))
	} else if file := c.generatedKey(auth.DevelopmentKeyFile); file != "" {
		_, err := auth.LoadKeys(file)
		errs = append(errs, err)
	}
	if f := &c.Front; f.CertFile != "" {
		if _, err := textfile.KeyPair(f.CertFile, f.KeyFile); err != nil {
			errs = append(errs, fmt.Errorf("--tls-cert %s with --tls-key %s: %w", f.CertFile, f.KeyFile, err))
		}
	}
	return errors.Join(append(errs, c.checkPush())...)
}

func (c Config) checkPush() error {
	if c.Push.VAPIDKeyFile == "" && c.generatedKey(push.VAPIDKeyFile) == "" { // the start would create the key
		if c.Push.Contact != "" {
			if err := push.CheckContact(c.Push.Contact); err != nil {
				return fmt.Errorf("push: %w", err)
			}
		}
		c.Dev, c.Push.Contact = false, ""
	}
	d, err := c.openDispatcher(nil, func(context.Context, push.Invalid) error { return nil })
	return errors.Join(err, d.Close())
}
