package kafka

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/testenv"
)

// startTokenEndpoint issues the unsigned tokens that the test broker accepts, and returns its URL.
func startTokenEndpoint(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.FormValue("client_secret") != kafkatest.Password || r.FormValue("scope") != "kafka" {
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"error":"invalid_client"}`)
			return
		}
		encode := base64.RawURLEncoding.EncodeToString
		claims := fmt.Appendf(nil, `{"sub":%q,"exp":%d}`, r.FormValue("client_id"), time.Now().Add(time.Hour).Unix())
		_, _ = fmt.Fprintf(w, `{"access_token":"%s.%s.","expires_in":3600}`, encode([]byte(`{"alg":"none"}`)), encode(claims))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func testCompression(t *testing.T, b *kafkatest.Broker) {
	c := plainConfig(b, "compressed")
	consumer, err := open(t, c).newClient(kgo.ConsumeTopics(c.Topic))
	check(t, err)
	defer consumer.close()
	for codec, name := range []string{"none", "gzip", "", "lz4", "ZSTD"} { // in the order of Kafka's numbers
		c.Compression = name
		check(t, publish(t, openSink(t, c), event("k", strings.Repeat("a", 1000))))
		var fetches kgo.Fetches
		testenv.Eventually(t, "the record", func() bool {
			fetches = consumer.PollRecords(t.Context(), 1)
			check(t, fetches.Err())
			return !fetches.Empty()
		})
		if got := fetches.Records()[0].Attrs.CompressionType(); int(got) != codec {
			t.Errorf("compression %q gave codec %d, want %d", name, got, codec)
		}
	}
}

// TestMSKServerless uses a mock that requires IAM and refuses segment.ms.
func TestMSKServerless(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "session")
	t.Setenv("AWS_REGION", "eu-central-1")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer func() { _ = listener.Close() }()
	created := make(chan []kmsg.CreateTopicsRequestTopicConfig, 1)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serveMSK(conn, created)
		}
	}()
	k := open(t, Config{Brokers: []string{listener.Addr().String()}, SASL: "aws_msk_iam"})
	c, err := k.newClient()
	check(t, err)
	defer c.close()
	check(t, k.feedbackTopic().create(t.Context(), c))
	if configs := <-created; len(configs) != 1 || configs[0].Name != "retention.ms" {
		t.Errorf("the topic has the settings %+v", configs)
	}
}

func serveMSK(conn net.Conn, created chan<- []kmsg.CreateTopicsRequestTopicConfig) {
	defer func() { _ = conn.Close() }()
	for authenticated := false; ; {
		request, id := readRequest(conn)
		if request == nil {
			return
		}
		response := request.ResponseKind()
		switch r := response.(type) {
		case *kmsg.ApiVersionsResponse:
			for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Metadata, kmsg.CreateTopics} {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: 1})
			}
		case *kmsg.SASLHandshakeResponse:
			r.SupportedMechanisms = []string{"AWS_MSK_IAM"}
		case *kmsg.SASLAuthenticateResponse:
			var signed map[string]string
			authenticated = json.Unmarshal(request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes, &signed) == nil &&
				strings.HasPrefix(signed["x-amz-credential"], "key/") && signed["x-amz-security-token"] == "session" &&
				strings.HasSuffix(signed["x-amz-credential"], "/eu-central-1/kafka-cluster/aws4_request")
			r.SASLAuthBytes = []byte("{}")
		case *kmsg.MetadataResponse:
			r.ControllerID = 0
			r.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: int32(conn.LocalAddr().(*net.TCPAddr).Port)}}
		case *kmsg.CreateTopicsResponse:
			topic := request.(*kmsg.CreateTopicsRequest).Topics[0]
			r.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic}}
			if !authenticated {
				r.Topics[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
			} else if len(topic.Configs) > 1 {
				r.Topics[0].ErrorCode = kerr.PolicyViolation.Code
			} else {
				created <- topic.Configs
			}
		}
		body := response.AppendTo(id)
		_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)) // the next read fails too
	}
}

// readRequest returns a request and its correlation ID, or nil. It leaves an ApiVersions request empty.
func readRequest(conn net.Conn) (kmsg.Request, []byte) {
	var size uint32
	err := binary.Read(conn, binary.BigEndian, &size)
	frame := make([]byte, size)
	if _, readErr := io.ReadFull(conn, frame); err != nil || readErr != nil {
		return nil, nil
	}
	request := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
	request.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
	if request.Key() != int16(kmsg.ApiVersions) && request.ReadFrom(frame[10+binary.BigEndian.Uint16(frame[8:]):]) != nil {
		return nil, nil
	}
	return request, frame[4:8:8]
}
