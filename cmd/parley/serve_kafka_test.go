package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

func parseKafkaFlags(t *testing.T, args ...string) (node.KafkaConfig, error) {
	t.Helper()
	var s kafkaFlags
	var c node.Config
	f := pflag.NewFlagSet("test", pflag.ContinueOnError)
	s.add(f)
	new(pushFlags).add(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	err := s.apply(f, &c)
	return c.Kafka, err
}

func TestKafkaFlagErrors(t *testing.T) {
	const on = "--kafka-brokers k:1 "
	for args, want := range map[string]string{
		on + "--push-accept apns":                        "--notifier=false",
		"--kafka-topic x":                                "--kafka-topic requires --kafka-brokers",
		"--notifier=false":                               "requires --kafka-brokers",
		"--kafka-brokers SSL://ann:hunter2@k:1":          "without a scheme",
		"--kafka-brokers k:70000":                        "HOST:PORT",
		on + "--kafka-topic a/b":                         `topic name "a/b"`,
		on + "--kafka-types message.sent":                `unknown event type "message.sent"`,
		on + "--kafka-compression brotli":                "must be none, gzip",
		on + "--kafka-sasl AWS_MSK_IAM":                  "requires --kafka-tls",
		on + "--kafka-sasl aws_msk_iam --kafka-user ann": "uses AWS credentials",
		on + "--kafka-oauth-scope kafka":                 "require --kafka-sasl OAUTHBEARER",
		on + "--kafka-sasl OAUTHBEARER --kafka-user ann --kafka-password-file x --kafka-oauth-url http://id.example/": "with HTTPS",
		on + "--kafka-user ann":                                                                "must be set together",
		on + "--kafka-tls-cert cert.pem":                                                       "must be set together",
		on + "--kafka-tls=false --kafka-tls-ca x":                                              "--kafka-tls is false",
		on + "--kafka-tls-ca " + os.DevNull:                                                    "no PEM certificate",
		on + "--kafka-sasl gssapi --kafka-user ann --kafka-password-file x":                    "must be PLAIN",
		on + "--kafka-sasl scram-sha-256 --kafka-user ann --kafka-password-file " + os.DevNull: "on one line",
	} {
		_, err := parseKafkaFlags(t, strings.Fields(args)...)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestKafkaFlagValues(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	for _, text := range []string{"a b", "a b\n", "\ufeffa b\r\n\r\n", "\xff\xfea\x00 \x00b\x00\r\x00\n\x00"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := parseKafkaFlags(t, "--kafka-brokers=a:1, b,[::1],", "--kafka-sasl=scram-sha-512",
			"--kafka-user=ann", "--kafka-password-file="+file)
		if err != nil || c.Password != "a b" || !slices.Equal(c.Brokers, []string{"a:1", "b:9092", "[::1]:9092"}) || c.ExternalNotifiers {
			t.Errorf("%q: got %+v, %v", text, c, err)
		}
	}
}

func TestNotifierNeedsBrokersAndAProvider(t *testing.T) {
	for args, want := range map[string]string{
		"":                            "--kafka-brokers is required",
		"--kafka-brokers 127.0.0.1:1": "no push provider",
		"--kafka-brokers 127.0.0.1:1 --push-contact ops@example.com": "--vapid-key-file",
	} {
		root := rootCommand()
		root.SetArgs(strings.Fields("notifier " + args))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
}
