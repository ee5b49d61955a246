package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// This file lists the calls between the leaders of shards. Each handler runs the method that
// made the call, which then finds that its shard is the right one.

type (
	commandRequest struct {
		Partition parley.PartitionID
		Tenant    parley.TenantID
		Kind      uint8
		Body      []byte
	}
	conversationRequest struct {
		By           parley.Identity
		Conversation parley.ConversationID
		Users        []parley.UserID
	}
	createRequest struct {
		By           parley.Identity
		Conversation parley.ConversationID
		Creation     Creation
		Flags        uint8
	}
	directsRequest struct {
		Tenant parley.TenantID
		Pairs  [][2]parley.UserID
	}
	joinRequest struct {
		By   parley.Identity
		Code string
	}
	copyRequest struct {
		Tenant   parley.TenantID
		Messages []*parley.Message // of one author
	}
	reportRequest struct {
		By   parley.Identity
		Body []byte
	}
	rangeRequest struct {
		Tenant       parley.TenantID
		Conversation parley.ConversationID
		From         parley.Seq
		Limit        int
	}
)

var (
	callAppend     = shard.Method[commandRequest, parley.Code]{Name: "chat.append", Once: true}
	callExists     = shard.Method[conversationRequest, none]{Name: "chat.exists"}
	callCreate     = shard.Method[createRequest, none]{Name: "chat.create"}
	callCreateOnce = shard.Method[createRequest, parley.ConversationID]{Name: "chat.create-once"}
	callDirects    = shard.Method[directsRequest, none]{Name: "chat.create-directs"}
	callAdd        = shard.Method[conversationRequest, none]{Name: "chat.add", Once: true}
	callJoin       = shard.Method[joinRequest, none]{Name: "chat.join", Once: true}
	callState      = shard.Method[conversationRequest, State]{Name: "chat.state"}
	callMembers    = shard.Method[conversationRequest, []Member]{Name: "chat.members"}
	callSharesIn   = shard.Method[conversationRequest, bool]{Name: "chat.shares-in"}
	callCopy       = shard.Method[copyRequest, []parley.Seq]{Name: "chat.copy", Once: true}
	callReadCopy   = shard.Method[rangeRequest, Page]{Name: "chat.read-copy"}
	callReport     = shard.Method[reportRequest, none]{Name: "chat.report", Once: true}
	callReports    = shard.Method[rangeRequest, []Report]{Name: "chat.reports"}
)

func (x *shards) serveConversations() {
	s := x.service
	handle(x, callAppend, func(ctx context.Context, q commandRequest) (parley.Code, error) {
		return s.apply(ctx, q.Partition, q.Tenant, q.Kind, q.Body)
	})
	perform(x, callExists, func(ctx context.Context, q conversationRequest) error {
		return s.exists(ctx, q.By.Tenant, q.Conversation)
	})
	perform(x, callCreate, func(ctx context.Context, q createRequest) error {
		return q.Creation.create(ctx, s, q.By, q.Conversation, q.Flags)
	})
	handle(x, callCreateOnce, func(ctx context.Context, q createRequest) (parley.ConversationID, error) {
		return q.Creation.createOnce(ctx, s, q.By, q.Conversation)
	})
	perform(x, callDirects, func(ctx context.Context, q directsRequest) error { return s.createDirects(ctx, q.Tenant, q.Pairs) })
	perform(x, callAdd, func(ctx context.Context, q conversationRequest) error {
		return s.Add(ctx, q.By, q.Conversation, q.Users...)
	})
	perform(x, callJoin, func(ctx context.Context, q joinRequest) error {
		_, err := s.Join(ctx, q.By, q.Code)
		return err
	})
	handle(x, callState, func(ctx context.Context, q conversationRequest) (State, error) {
		return s.State(ctx, q.By, q.Conversation)
	})
	handle(x, callMembers, func(ctx context.Context, q conversationRequest) ([]Member, error) {
		return s.Members(ctx, q.By, q.Conversation)
	})
	handle(x, callSharesIn, func(ctx context.Context, q conversationRequest) (bool, error) {
		return SharesIn(ctx, s, q.By, q.Users[0], q.Conversation)
	})
	handle(x, callCopy, func(ctx context.Context, q copyRequest) ([]parley.Seq, error) {
		return copyMessages(ctx, s, q.Tenant, q.Messages)
	})
	handle(x, callReadCopy, func(ctx context.Context, q rangeRequest) (Page, error) {
		return readCopy(ctx, s, q.Tenant, q.Conversation, q.From)
	})
	perform(x, callReport, func(ctx context.Context, q reportRequest) error { return s.storeReport(ctx, q.By, q.Body) })
	handle(x, callNumberedReport, s.storeNumberedReport)
	handle(x, callAwaitsReview, s.awaitsReview)
	handle(x, callReports, func(ctx context.Context, q rangeRequest) ([]Report, error) {
		return s.Reports(ctx, q.Tenant, q.From, q.Limit)
	})
}

type (
	subjectRequest struct {
		Tenant  parley.TenantID
		Subject string
	}
	deviceRequest struct {
		By     parley.Identity
		Device parley.DeviceID
	}
	searchRequest struct {
		By    parley.Identity
		Query string
		Limit int
	}
	claimRequest struct {
		Tenant  parley.TenantID
		Devices []DeviceKey
	}
	keyRequest struct {
		Owner parley.Identity
		Key   [32]byte
	}
)

var (
	callIdentify   = shard.Method[subjectRequest, parley.Identity]{Name: "chat.identify"}
	callEnrol      = shard.Method[[]enrolment, none]{Name: "chat.enrol"}
	callPartitions = shard.Method[parley.UserID, shard.Set]{Name: "chat.partitions"}
	callRevoke     = shard.Method[deviceRequest, none]{Name: "chat.revoke", Once: true}
	callConceal    = shard.Method[parley.Identity, none]{Name: "chat.conceal-reads"}
	callShare      = shard.Method[[2]parley.Identity, bool]{Name: "chat.share"}
	callSearch     = shard.Method[searchRequest, []match]{Name: "chat.search-users"}
	callDeviceKeys = shard.Method[[]parley.UserID, []DeviceKey]{Name: "chat.device-keys"}
	callClaim      = shard.Method[claimRequest, []ClaimedKey]{Name: "chat.claim-keys", Once: true}
	callKeyRemoved = shard.Method[keyRequest, none]{Name: "chat.key-removed"}

	callDeviceLists = shard.Method[[]parley.UserID, []DeviceList]{Name: "chat.device-lists"}
)

func (x *shards) serveUsers() {
	s := x.service
	handle(x, callIdentify, func(ctx context.Context, q subjectRequest) (parley.Identity, error) {
		return s.identify(ctx, q.Tenant, q.Subject)
	})
	perform(x, callEnrol, x.record)
	handle(x, callPartitions, DirectoryOf(s).Partitions)
	perform(x, callRevoke, func(ctx context.Context, q deviceRequest) error { return s.Revoke(ctx, q.By, q.Device) })
	perform(x, callConceal, s.concealReads)
	handle(x, callShare, func(ctx context.Context, q [2]parley.Identity) (bool, error) { return s.shareHere(ctx, q[0], q[1]) })
	handle(x, callSearch, func(ctx context.Context, q searchRequest) ([]match, error) {
		return s.names.search(ctx, s, q)
	})
	handle(x, callDeviceKeys, func(_ context.Context, users []parley.UserID) (keys []DeviceKey, _ error) {
		for _, u := range users {
			keys = s.deviceKeys(keys, u, s.steadyNow().UnixMicro())
		}
		return keys, nil
	})
	handle(x, callClaim, KeysOf(s).take)
	handle(x, callDeviceLists, KeysOf(s).readLists)
	perform(x, callKeyRemoved, KeysOf(s).markGroups)
}
