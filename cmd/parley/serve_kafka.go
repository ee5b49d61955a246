package main

import (
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/node"
)

// kafkaFlags are the Kafka settings of a server or a notifier.
type kafkaFlags struct {
	config       node.KafkaConfig
	passwordFile string
	tls          clientTLSFlags
	notifier     bool
}

func (s *kafkaFlags) add(f *pflag.FlagSet) {
	s.addConnection(f)
	f.StringSliceVar(&s.config.Types, "kafka-types", nil, "event `types` to publish to Kafka, such as message.created,member.* (default: all)")
	f.BoolVar(&s.notifier, "notifier", true,
		`deliver notifications from this process; with --kafka-brokers, false leaves that to "parley notifier" processes`)
}

// addConnection adds the flags that a notifier has too.
func (s *kafkaFlags) addConnection(f *pflag.FlagSet) {
	c := &s.config
	s.notifier = true
	f.StringSliceVar(&c.Brokers, "kafka-brokers", nil,
		"`addresses` (HOST:PORT) of brokers in the Kafka cluster that carries events and notifications")
	f.StringVar(&c.Topic, "kafka-topic", node.DefaultKafkaTopic,
		"`name` of the Kafka topic for events; notifications use NAME-notifications and NAME-feedback")
	f.StringVar(&c.SASL, "kafka-sasl", "", "SASL `mechanism` for Kafka: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM")
	f.StringVar(&c.User, "kafka-user", "", "user `name` or OAuth client ID for --kafka-sasl")
	f.StringVar(&s.passwordFile, "kafka-password-file", "", "`file` that contains the password or OAuth client secret for --kafka-sasl")
	f.StringVar(&c.TokenURL, "kafka-oauth-url", "", "`URL` of the OAuth token endpoint for --kafka-sasl OAUTHBEARER")
	f.StringSliceVar(&c.Scopes, "kafka-oauth-scope", nil, "`scopes` to request from --kafka-oauth-url")
	f.StringVar(&c.Compression, "kafka-compression", "snappy", "`codec` for Kafka records: none, gzip, snappy, lz4 or zstd")
	s.tls.add(f, "kafka-tls", "Kafka")
}

func (s *kafkaFlags) apply(f *pflag.FlagSet, c *node.Config) (err error) {
	k := s.config
	if accept := f.Lookup("push-accept"); s.notifier && f.Lookup("notifier") != nil && accept.Value.String() != accept.DefValue {
		return usagef("--push-accept requires --kafka-brokers and --notifier=false, because this process cannot deliver to those providers")
	}
	if len(k.Brokers) == 0 {
		return checkNoKafka(f)
	}
	k.Brokers, err = kafkaAddresses(k.Brokers)
	if err != nil {
		return err
	}
	iam := strings.EqualFold(k.SASL, "AWS_MSK_IAM")
	if iam && k.User+s.passwordFile != "" {
		return usagef("--kafka-sasl AWS_MSK_IAM uses AWS credentials; remove --kafka-user and --kafka-password-file")
	} else if !iam && ((k.SASL == "") != (k.User == "") || (k.SASL == "") != (s.passwordFile == "")) {
		return usagef("--kafka-sasl, --kafka-user and --kafka-password-file must be set together")
	}
	if err := k.Check(); err != nil {
		return usagef("%w", err)
	}
	k.TLS, err = s.tls.config(f)
	if err != nil {
		return err
	}
	if k.TLS == nil && iam {
		return usagef("--kafka-sasl AWS_MSK_IAM requires --kafka-tls")
	}
	if k.TLS == nil && (strings.EqualFold(k.SASL, "PLAIN") || k.TokenURL != "") {
		slog.Warn("the Kafka password or token is sent unencrypted; set --kafka-tls")
	}
	if s.passwordFile != "" {
		k.Password, err = readPassword(s.passwordFile)
		if err != nil {
			return fmt.Errorf("--kafka-password-file: %w", err)
		}
	}
	k.ExternalNotifiers = !s.notifier
	c.Kafka = k
	return nil
}

// checkNoKafka rejects settings that have no effect without --kafka-brokers.
func checkNoKafka(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if value := f.Value.String(); strings.HasPrefix(f.Name, "kafka-") && value != f.DefValue {
			err = usagef("--%s requires --kafka-brokers", f.Name)
		} else if f.Name == "notifier" && value == "false" {
			err = usagef("--notifier=false requires --kafka-brokers")
		}
	})
	return err
}

// kafkaAddresses completes addresses that have only a host or only a port.
func kafkaAddresses(given []string) (addresses []string, err error) {
	for _, address := range strings.Fields(strings.Join(given, " ")) { // tolerates "a, b,"
		address = config.Address(address)
		if !strings.Contains(address, ":") || strings.HasSuffix(address, "]") {
			address += ":9092"
		}
		host, port, _ := net.SplitHostPort(address) // empty after an error
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" || strings.ContainsAny(host, "/@") {
			addresses = nil
			break
		}
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 { // the error omits the value, because a URL can contain a password
		return nil, usagef("--kafka-brokers takes HOST:PORT addresses without a scheme, such as 10.0.0.1:9092; " +
			"set security with --kafka-tls and --kafka-sasl")
	}
	return addresses, nil
}

// readPassword reads a file of one line.
func readPassword(path string) (string, error) {
	text, err := textfile.Read(path)
	password := strings.Trim(string(text), "\r\n")
	if err == nil && (password == "" || strings.ContainsAny(password, "\r\n")) {
		err = fmt.Errorf("%s must contain the password on one line, and nothing else", path)
	}
	return password, err
}
