// Package kafkatest runs a real Kafka broker for tests, and reads its topics with kcat.
//
//	broker, err := kafkatest.Start(t.TempDir())
//	defer broker.Close()
//	records, err := broker.Read("parley-events")
//
// The broker listens on free loopback ports, keeps its data in the given directory, and ends
// with the test. Run "scripts/tools.sh kafka kcat" to install it. Without it, Start fails.
package kafkatest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/testenv"
)

// startMax is how long the broker may take to be ready, on a busy machine.
var startMax = testenv.Timeout(3 * time.Minute)

// settings make a cluster of one node that starts and recovers quickly.
const settings = `
process.roles=broker,controller
node.id=1
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
auto.create.topics.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
broker.heartbeat.interval.ms=200
broker.session.timeout.ms=2000
controller.quorum.election.timeout.ms=200
num.network.threads=1
num.io.threads=2
log.cleaner.dedupe.buffer.size=2097152
`

// Broker is one Kafka node. Kill, Restart and Close are for one goroutine at a time.
type Broker struct {
	dir, jars string
	listeners map[string]string // addresses by name
	process   *os.Process       // nil if it is not running
	ended     <-chan struct{}
}

// Start starts a broker in dir and returns when it serves.
func Start(dir string) (*Broker, error) { return start(dir, false) }

func start(dir string, secure bool) (*Broker, error) {
	jars, err := findJars()
	if err != nil {
		return nil, err
	}
	b := &Broker{dir: dir, jars: jars}
	for range 3 { // another process may take a port first
		err = b.format(secure)
		if err != nil {
			break
		}
		err = b.Restart()
		if err == nil {
			return b, nil
		} else if !strings.Contains(err.Error(), "Address already in use") {
			break
		}
	}
	return nil, err
}

// findJars returns bin/kafka of this repository.
func findJars() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "bin", "kafka", "pom.xml")); err == nil {
			return filepath.Join(dir, "bin", "kafka"), nil
		}
	}
	return "", errors.Join(err, errors.New("the Kafka broker is missing, run: scripts/tools.sh kafka"))
}

func (b *Broker) path(name string) string { return filepath.Join(b.dir, name) }

// format chooses ports, and writes the settings and an empty data directory.
func (b *Broker) format(secure bool) error {
	if err := errors.Join(os.RemoveAll(b.path("data")), os.MkdirAll(b.dir, 0o700)); err != nil {
		return err
	}
	names, text := []string{"CONTROLLER", "PLAINTEXT"}, settings
	args := []string{"kafka.tools.StorageTool", "format", "--cluster-id", "cGFybGV5LXRlc3Qta2Fma2", "--config", b.path("server.properties")}
	if secure {
		if err := b.makeCertificate(); err != nil {
			return err
		}
		names, text, args = append(names, "SSL", "SASL_SSL"), text+b.secureSettings(), append(args, scramArgs...)
	}
	b.listeners = map[string]string{}
	var urls []string
	for len(urls) < len(names) {
		port, err := child.FreePort()
		if err != nil {
			return err
		}
		name, address := names[len(urls)], fmt.Sprintf("127.0.0.1:%d", port)
		if !slices.Contains(slices.Collect(maps.Values(b.listeners)), address) {
			b.listeners[name], urls = address, append(urls, name+"://"+address)
		}
	}
	text += fmt.Sprintf("listeners=%s\ncontroller.quorum.voters=1@%s\nlog.dirs=%s\n",
		strings.Join(urls, ","), b.listeners["CONTROLLER"], b.path("data"))
	if err := os.WriteFile(b.path("server.properties"), []byte(text), 0o600); err != nil {
		return err
	}
	if out, err := b.java(args...).CombinedOutput(); err != nil {
		return fmt.Errorf("format Kafka's directory: %w\n%s", err, out)
	}
	return nil
}

// java returns a JVM that is tuned to spend little CPU on starting.
func (b *Broker) java(args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{
		"-Xms256m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-Djava.io.tmpdir=" + b.dir,
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info",
		"-cp", filepath.Join(b.jars, "*"),
	}, args...)...)
}

// Address is the HOST:PORT of the listener that has neither TLS nor authentication.
func (b *Broker) Address() string { return b.listeners["PLAINTEXT"] }

// Restart starts a broker that was killed, with its ports and data, and returns when it serves.
func (b *Broker) Restart() error {
	if b.process != nil {
		return errors.New("the broker is still running")
	}
	log, err := os.Create(b.path("kafka.log"))
	if err != nil {
		return err
	}
	p := b.java("kafka.Kafka", b.path("server.properties"))
	p.Stdout, p.Stderr = log, log
	b.ended, err = child.Start(p)
	if err == nil {
		b.process = p.Process
		err = b.waitReady()
	}
	err = errors.Join(err, log.Close())
	if err != nil {
		output, _ := os.ReadFile(log.Name()) // only for the message
		return errors.Join(fmt.Errorf("start Kafka on %s: %w\n%s", b.Address(), err, output), b.Kill())
	}
	return nil
}

func (b *Broker) waitReady() error {
	for deadline := time.Now().Add(startMax); time.Now().Before(deadline); {
		if output, err := os.ReadFile(b.path("kafka.log")); err != nil || bytes.Contains(output, []byte("Kafka Server started")) {
			return err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-b.ended:
			return errors.New("the broker exited")
		}
	}
	return fmt.Errorf("not ready after %v", startMax)
}

// Kill ends the broker with SIGKILL.
func (b *Broker) Kill() error {
	if b.process == nil {
		return nil
	}
	err := b.process.Kill()
	<-b.ended
	b.process = nil
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Close ends the broker and leaves its directory.
func (b *Broker) Close() error { return b.Kill() }
