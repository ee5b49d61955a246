package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/node"
)

func notifierCommand() *cobra.Command {
	var (
		kafka       kafkaFlags
		providers   pushFlags
		adminListen string
	)
	cmd := &cobra.Command{
		Use:   "notifier --kafka-brokers HOST:PORT",
		Short: "Deliver push notifications from Kafka",
		Long: `Read the notifications that a server with --kafka-brokers writes to Kafka, and send
them through Web Push, APNs and FCM. Notifiers share the work as a consumer group, so
run as many as you need, on any machine. Each needs the credentials of every provider
that the server offers, and for Web Push a copy of the server's VAPID key.

Settings are read as for "parley serve", and keys in the config file that apply only
to the server are ignored.`,
		Example: `  parley notifier --config parley.yaml
  parley notifier --kafka-brokers kafka-1:9092 --push-contact ops@example.com --vapid-key-file vapid.key`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(kafka.config.Brokers) == 0 {
				return usagef("--kafka-brokers is required: the cluster that the server writes notifications to")
			}
			var c node.Config
			if err := cmp.Or(kafka.apply(cmd.Flags(), &c), providers.apply(cmd.Flags(), &c), preflight(cmd.Flags())); err != nil {
				return err
			}
			outliveReaders()
			raiseDescriptors()
			logStart(cmd)
			ctx := untilTold(false)
			n, err := node.OpenNotifier(node.NotifierConfig{Kafka: c.Kafka, Push: c.Push, AdminListen: adminListen})
			if err != nil {
				return err
			}
			if url := n.AdminURL(); url != "" {
				sayListening(cmd, url)
			}
			return n.Run(ctx)
		},
	}
	f := cmd.Flags()
	kafka.addConnection(f)
	group(f, groupKafka)
	providers.add(f)
	f.Lookup("push-accept").Hidden = true // only the server registers addresses
	group(f, groupPush)
	f.StringVar(&adminListen, "admin-listen", "",
		"`address` (HOST:PORT, or PORT for loopback) for /metrics and /healthz; it has no authentication, so keep it private (default: disabled)")
	group(f, groupMonitoring)
	return configurable(cmd)
}
