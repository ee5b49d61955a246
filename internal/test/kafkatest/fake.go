package kafkatest

import (
	"encoding/binary"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Error codes of Kafka's protocol.
const (
	UnknownError  = -1
	UnknownTopic  = 3
	NotAuthorized = 29
)

// ServeFake answers producers of one topic with an error code, or with 0 discards their records, until a loopback listener
// closes. A real broker cannot be made to give every error.
func ServeFake(l net.Listener, topic string, errorCode func() int16) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		go serveFake(conn, topic, errorCode)
	}
}

func serveFake(conn net.Conn, topic string, errorCode func() int16) {
	defer func() { _ = conn.Close() }()
	for size := uint32(0); binary.Read(conn, binary.BigEndian, &size) == nil; {
		request, code := make([]byte, size), errorCode()
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		response := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(request)))
		response.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
		switch r := response.(type) {
		case *kmsg.ApiVersionsResponse:
			for key, version := range map[kmsg.Key]int16{kmsg.ApiVersions: 3, kmsg.Metadata: 4, kmsg.InitProducerID: 1, kmsg.Produce: 7} {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
			}
		case *kmsg.MetadataResponse:
			r.ControllerID, r.Brokers = 0, []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: int32(conn.LocalAddr().(*net.TCPAddr).Port)}}
			r.Topics = []kmsg.MetadataResponseTopic{
				{Topic: &topic, ErrorCode: code, Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)},
			}
		case *kmsg.InitProducerIDResponse:
			r.ProducerID = 1
		case *kmsg.ProduceResponse:
			r.Topics = []kmsg.ProduceResponseTopic{{Topic: topic, Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code}}}}
		}
		body := response.AppendTo(request[4:8]) // after the correlation ID
		_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}
