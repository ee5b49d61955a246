package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/parleychat/parley/internal/base/timing"
)

// topic is a name, and the settings for creating the topic if it is missing.
type topic struct {
	name       string
	partitions int32
	retention  time.Duration // 0 for the broker's default
}

func (k *Cluster) eventsTopic() topic { return topic{k.name, 12, 0} }

// notificationsTopic has a short retention, because its records contain message text.
func (k *Cluster) notificationsTopic() topic {
	return topic{k.name + "-notifications", 12, 4 * time.Hour}
}

func (k *Cluster) feedbackTopic() topic { return topic{k.name + "-feedback", 1, 4 * time.Hour} }

// ensure creates the topic if it is missing, and returns its number of partitions.
func (t topic) ensure(ctx context.Context, c *client) (int, error) {
	n, err := t.describe(ctx, c)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		if err := t.create(ctx, c); err != nil {
			return 0, fmt.Errorf("it does not exist, and creating it failed; create it or grant the Create permission: %w", err)
		}
	}
	for (errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.LeaderNotAvailable)) && timing.Sleep(ctx, 50*time.Millisecond) {
		n, err = t.describe(ctx, c) // brokers learn of a new topic a moment later
	}
	return n, err
}

func (t topic) describe(ctx context.Context, c *client) (int, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.name}}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return 0, err
	}
	if len(response.Topics) != 1 {
		return 0, fmt.Errorf("the broker described %d topics instead of one", len(response.Topics))
	}
	return len(response.Topics[0].Partitions), kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// The timestamps with which ListOffsets asks for a partition's first offset, and for the one after its last record.
const (
	startOffset = -2
	endOffset   = -1
)

// offsets returns the startOffset or endOffset of some partitions.
func (t topic) offsets(ctx context.Context, c *client, partitions []int32, which int64) (map[int32]int64, error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: t.name}
	for _, partition := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = partition
		p.Timestamp = which
		asked.Partitions = append(asked.Partitions, p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = append(request.Topics, asked)
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("list offsets: %w", err)
	}
	offsets := make(map[int32]int64)
	for _, answered := range response.Topics {
		for _, p := range answered.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("list the offsets of partition %d: %w", p.Partition, err)
			}
			offsets[p.Partition] = p.Offset
		}
	}
	return offsets, nil
}

func (t topic) create(ctx context.Context, c *client) error {
	spec := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: t.partitions, ReplicationFactor: -1} // the broker's default
	if t.retention > 0 {
		milliseconds := func(d time.Duration) *string { return new(strconv.FormatInt(d.Milliseconds(), 10)) }
		spec.Configs = []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "retention.ms", Value: milliseconds(t.retention)},
			{Name: "segment.ms", Value: milliseconds(t.retention)}, // Kafka deletes only whole segments
		}
	}
	err := createTopic(ctx, c, spec)
	refused := errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest)
	if refused && t.retention > 0 {
		spec.Configs = spec.Configs[:1] // MSK Serverless does not let clients set segment.ms
		err = createTopic(ctx, c, spec)
	}
	return err
}

func createTopic(ctx context.Context, c *client, spec kmsg.CreateTopicsRequestTopic) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, spec)
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, result := range response.Topics {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			if result.ErrorMessage != nil {
				return fmt.Errorf("%w (%.300s)", err, *result.ErrorMessage)
			}
			return err
		}
	}
	return nil
}
