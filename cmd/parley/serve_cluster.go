package main

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

// clusterFlags make a server a node of a cluster.
type clusterFlags struct {
	config       node.ReplicaConfig
	snapshotRate size
}

func (s *clusterFlags) add(f *pflag.FlagSet) {
	s.snapshotRate = node.DefaultSnapshotRate
	f.StringSliceVar(&s.config.Peers, "peers", nil,
		"cluster `addresses` (HOST:PORT) of all nodes, including this one; makes this server a node of a cluster")
	f.StringVar(&s.config.ClusterListen, "cluster-listen", "",
		"`address` for other nodes, gateways and \"parley cluster\", as HOST:PORT, or PORT for loopback; required with --peers")
	f.StringVar(&s.config.Advertise, "cluster-advertise", "",
		"this node's `address` in --peers, if others reach it through NAT or a proxy (default: the one that matches --cluster-listen)")
	f.StringVar(&s.config.PreviousAddress, "cluster-previous-address", "",
		"cluster `address` that this node had until now; it keeps its data and its place in every shard")
	f.BoolVar(&s.config.Join, "cluster-join", false,
		"ask the cluster of --peers to add this node if it does not have it, as a voter or with a share of the shards; no effect on a member")
	f.StringVar(&s.config.Credentials, "cluster-credentials", "",
		"`directory` with the cluster's TLS credentials (see \"parley cluster credentials\"); "+
			"required with --peers, except with --dev on loopback")
	f.Var(&s.snapshotRate, "snapshot-rate", "maximum bytes per second that this node sends when it copies its store to a new or wiped node")
	f.BoolVar(&s.config.MetricsByNode, "metrics-by-node", false,
		"export the metrics of this node's replicas as totals, with only a few series for each shard; for clusters with many shards")
	f.IntVar(&s.config.Shards, "shards", 0, "`number` of shards of a new cluster; later, use \"parley cluster split\" (default 1)")
	f.IntVar(&s.config.Replicas, "replicas", 0,
		"`number` of nodes that hold each shard of a new cluster (default: all --peers with one shard, and otherwise 3)")
	f.StringVar(&s.config.Zone, "zone", "",
		"`name` of this node's availability zone or rack; the replicas of a shard are placed in different ones")
	f.StringVar(&s.config.LeaderRegion, "leader-region", "",
		"preferred `region` for the leaders of a new cluster; later, use \"parley cluster rebalance --set-leader-region\"")
	addRegionFlags(f, &s.config.Region, &s.config.NATS)
	group(f, groupCluster)
}

func addRegionFlags(f *pflag.FlagSet, region *string, c *node.NATSConfig) {
	f.StringVar(region, "region", "",
		"`name` of this process's region; a new cluster with nodes in three regions keeps a replica of every shard in each")
	f.StringVar(&c.Servers, "nats", "",
		"`URLs` of this region's NATS servers, separated by commas, through which other regions are reached; "+
			"requires --region (default: direct connections)")
	f.StringVar(&c.Credentials, "nats-credentials", "", "NATS credentials `file` (.creds)")
	f.StringVar(&c.CA, "nats-ca", "", "`file` with the CA certificates of the NATS servers (default: the system's)")
}

func (s *clusterFlags) check(f *pflag.FlagSet, gateways int) error {
	dev, _ := f.GetBool("dev") // the flag exists
	switch c := &s.config; {
	case len(c.Peers) == 0 && c.ClusterListen+c.Advertise+c.Credentials != "":
		return usagef("--cluster-listen, --cluster-advertise and --cluster-credentials require --peers, the cluster addresses of all nodes")
	case len(c.Peers) == 0 && (c.Shards != 0 || c.Replicas != 0 || c.Zone+c.Region+c.NATS.Servers != ""):
		return usagef("--shards, --replicas, --zone, --region and --nats require --peers, the cluster addresses of all nodes")
	case len(c.Peers) == 0 && c.PreviousAddress != "":
		return usagef("--cluster-previous-address requires --peers, the cluster addresses of all nodes")
	case c.LeaderRegion != "" && c.Region == "":
		return usagef("--leader-region requires --region, the region of this node")
	case len(c.Peers) == 0 && c.Join:
		return usagef("--cluster-join requires --peers, the cluster addresses of all nodes")
	case len(c.Peers) == 0:
		return nil
	case c.ClusterListen == "":
		return usagef("--peers requires --cluster-listen, this node's cluster address")
	case gateways > 0:
		return usagef(`--gateways cannot be combined with --peers; run "parley gateway --peers" for more gateways`)
	case c.Credentials == "" && !dev:
		return usagef(`--peers requires --cluster-credentials, except with --dev on loopback; create them with "parley cluster credentials"`)
	}
	s.config.SharedSettings = sharedSettings(f, s.config.Region)
	return positive("snapshot-rate", s.snapshotRate)
}

func (s *clusterFlags) open(ctx context.Context, c node.Config) (storeProcess, error) {
	s.config.Config, s.config.SnapshotRate = c, int64(s.snapshotRate)
	if err := s.config.Prepare(ctx); err != nil {
		return nil, err
	}
	return node.OpenReplica(s.config)
}
