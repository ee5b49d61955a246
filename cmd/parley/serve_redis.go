package main

import (
	"fmt"
	"net"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/internal/leader/presence"
)

// redisFlags are the Redis settings that presence.RedisOptions does not take as they are.
type redisFlags struct {
	passwordFile string
	tls          clientTLSFlags
}

func (r *redisFlags) add(f *pflag.FlagSet, o *presence.RedisOptions) {
	f.StringSliceVar(&o.Addresses, "redis", nil,
		"`addresses` (HOST:PORT) of one Redis server, or of Redis Cluster nodes, for a cluster's connection registry; "+
			"a standalone server does not need Redis, and only moves its presence data there (default: no Redis)")
	f.StringVar(&o.Username, "redis-user", "", "user `name` for Redis")
	f.StringVar(&r.passwordFile, "redis-password-file", "", "`file` that contains the Redis password")
	r.tls.add(f, "redis-tls", "Redis")
	f.StringVar(&r.tls.serverName, "redis-tls-server-name", "",
		"host `name` to expect in the certificates of Redis servers (default: the host of each address)")
	f.StringVar(&o.Prefix, "redis-prefix", "parley:presence:", "prefix of all Redis keys, so that installations can share a cluster")
}

// apply checks the flags and completes o.
func (r *redisFlags) apply(f *pflag.FlagSet, o *presence.RedisOptions) error {
	if len(o.Addresses) == 0 {
		return checkNoRedis(f)
	}
	var err error
	o.Addresses, err = redisAddresses(o.Addresses)
	if err != nil {
		return err
	}
	o.TLS, err = r.tls.config(f)
	if err != nil || r.passwordFile == "" {
		return err
	}
	text, err := textfile.Read(r.passwordFile)
	if err != nil {
		return fmt.Errorf("--redis-password-file: %w", err)
	}
	o.Password = strings.TrimRight(string(text), "\r\n")
	return nil
}

// redisAddresses completes addresses that have only a host or only a port.
func redisAddresses(given []string) (addresses []string, err error) {
	for _, address := range strings.Fields(strings.Join(given, " ")) { // tolerates "a, b,"
		address = config.Address(address)
		if !strings.Contains(address, ":") {
			address += ":6379"
		}
		_, _, err = net.SplitHostPort(address)
		if err != nil || strings.ContainsAny(address, "/@") {
			addresses = nil
			break
		}
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 { // the error omits the value, because a URL can contain a password
		return nil, usagef("--redis takes HOST:PORT addresses, such as 10.0.0.1:6379; " +
			"set credentials with --redis-user and --redis-password-file")
	}
	return addresses, nil
}

// checkNoRedis rejects settings that have no effect without --redis.
func checkNoRedis(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if (strings.HasPrefix(f.Name, "redis-") || f.Name == "gateway") && f.Value.String() != f.DefValue {
			err = usagef("--%s requires --redis", f.Name)
		}
	})
	return err
}
