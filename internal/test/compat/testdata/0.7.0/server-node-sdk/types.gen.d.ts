export type EventType = "parley.message.created.v1" | "parley.message.edited.v1" | "parley.message.deleted.v1" | "parley.message.expired.v1" | "parley.message.pinned.v1" | "parley.message.unpinned.v1" | "parley.reaction.added.v1" | "parley.reaction.removed.v1" | "parley.poll.voted.v1" | "parley.poll.closed.v1" | "parley.call.started.v1" | "parley.call.ended.v1" | "parley.conversation.created.v1" | "parley.conversation.updated.v1" | "parley.conversation.deleted.v1" | "parley.conversation.read.v1" | "parley.conversation.unread.v1" | "parley.conversation.frozen.v1" | "parley.conversation.unfrozen.v1" | "parley.conversation.controls_changed.v1" | "parley.member.added.v1" | "parley.member.removed.v1" | "parley.member.role_changed.v1" | "parley.member.banned.v1" | "parley.member.unbanned.v1" | "parley.member.silenced.v1" | "parley.member.unsilenced.v1" | "parley.report.created.v1" | "parley.user.created.v1" | "parley.user.updated.v1" | "parley.user.suspended.v1" | "parley.user.reinstated.v1" | "parley.user.erased.v1" | "parley.gap.v1" | "parley.hook.send.v1" | "parley.hook.edit.v1" | "parley.hook.react.v1" | "parley.hook.create.v1" | "parley.hook.describe.v1" | "parley.hook.profile.v1";
export interface AuditRecord {
    address: string;
    at: string;
    conversation?: string;
    item?: string;
    key_id: string;
    key_name: string;
    moderator?: string;
    operation: string;
    returned?: Array<string>;
    status?: number;
    users?: Array<string>;
}
export interface AuditPage {
    cursor?: string;
    records: Array<AuditRecord>;
}
export interface ListAuditQuery {
    key?: string;
    moderator?: string;
    changes?: boolean;
    user?: string;
    conversation?: string;
    since?: string;
    until?: string;
    cursor?: string;
    limit?: number;
}
export interface NodeStatus {
    address: string;
    reachable: boolean;
    region?: string;
    release?: string;
    zone?: string;
}
export interface ReplicaStatus {
    address: string;
    lag: number;
    reachable: boolean;
    role: string;
    stuck?: boolean;
}
export interface ShardStatus {
    cause?: string;
    degraded?: string;
    id: number;
    leader?: string;
    partitions: number;
    problem?: string;
    replicas: Array<ReplicaStatus>;
    term: number;
}
export interface ClusterStatus {
    nodes: Array<NodeStatus>;
    release: string;
    shards: Array<ShardStatus>;
    standalone: boolean;
}
export interface ControlsPermissions {
    add_members?: "member" | "admin" | "owner" | "nobody" | "default";
    attach?: "member" | "admin" | "owner" | "nobody" | "default";
    call?: "member" | "admin" | "owner" | "nobody" | "default";
    delete?: "member" | "admin" | "owner" | "nobody" | "default";
    describe?: "member" | "admin" | "owner" | "nobody" | "default";
    edit?: "member" | "admin" | "owner" | "nobody" | "default";
    invite?: "member" | "admin" | "owner" | "nobody" | "default";
    leave?: "member" | "admin" | "owner" | "nobody" | "default";
    mention_everyone?: "member" | "admin" | "owner" | "nobody" | "default";
    pin?: "member" | "admin" | "owner" | "nobody" | "default";
    poll?: "member" | "admin" | "owner" | "nobody" | "default";
    react?: "member" | "admin" | "owner" | "nobody" | "default";
    send?: "member" | "admin" | "owner" | "nobody" | "default";
    set_metadata?: "member" | "admin" | "owner" | "nobody" | "default";
    set_timer?: "member" | "admin" | "owner" | "nobody" | "default";
    thread?: "member" | "admin" | "owner" | "nobody" | "default";
}
export interface Controls {
    follow_threads?: boolean;
    frozen?: boolean;
    frozen_by_backend?: boolean;
    hold?: boolean;
    joined_before?: string;
    locked?: boolean;
    max_length?: number;
    permissions?: ControlsPermissions;
    public?: boolean;
    slow_mode?: number;
}
export interface Member {
    delivered: number;
    name?: string;
    picture?: string;
    read: number;
    role: "member" | "admin" | "owner" | "none";
    service?: boolean;
    silenced_until?: string;
    user: string;
}
export interface Policy {
    admins_send?: boolean;
    members_add?: boolean;
    members_edit?: boolean;
    open_history?: boolean;
}
export interface Inspected {
    active?: string;
    backend_owned?: boolean;
    changed: string;
    controls?: Controls;
    description?: string;
    encrypted?: boolean;
    external_id?: string;
    followers?: number;
    id: string;
    kind: "direct" | "group" | "channel";
    last: number;
    members: Array<Member>;
    metadata?: Record<string, unknown>;
    picture?: string;
    policy?: Policy;
    rules_version?: number;
    timer?: number;
    title?: string;
    version: number;
}
export interface ConversationList {
    conversations: Array<Inspected>;
    cursor?: string;
    rules_version?: number;
}
export interface ListAllConversationsQuery {
    cursor?: string;
    limit?: number;
    external_id?: string;
    member?: Array<string>;
    kind?: "direct" | "group" | "channel";
    metadata?: Array<string>;
    last_message_not_from?: Array<string>;
    order?: "activity";
}
export interface NewControlsPermissions {
    add_members?: "member" | "admin" | "owner" | "nobody" | "default";
    attach?: "member" | "admin" | "owner" | "nobody" | "default";
    call?: "member" | "admin" | "owner" | "nobody" | "default";
    delete?: "member" | "admin" | "owner" | "nobody" | "default";
    describe?: "member" | "admin" | "owner" | "nobody" | "default";
    edit?: "member" | "admin" | "owner" | "nobody" | "default";
    invite?: "member" | "admin" | "owner" | "nobody" | "default";
    leave?: "member" | "admin" | "owner" | "nobody" | "default";
    mention_everyone?: "member" | "admin" | "owner" | "nobody" | "default";
    pin?: "member" | "admin" | "owner" | "nobody" | "default";
    poll?: "member" | "admin" | "owner" | "nobody" | "default";
    react?: "member" | "admin" | "owner" | "nobody" | "default";
    send?: "member" | "admin" | "owner" | "nobody" | "default";
    set_metadata?: "member" | "admin" | "owner" | "nobody" | "default";
    set_timer?: "member" | "admin" | "owner" | "nobody" | "default";
    thread?: "member" | "admin" | "owner" | "nobody" | "default";
}
export interface NewControls {
    follow_threads?: boolean;
    joined_before?: string;
    locked?: boolean;
    max_length?: number;
    permissions?: NewControlsPermissions;
    public?: boolean;
    slow_mode?: number;
}
export interface NewUser {
    metadata?: Record<string, unknown>;
    name?: string;
    picture?: string;
    service?: boolean;
    user: string;
}
export interface CreateConversationAsRequest {
    as?: string;
    controls?: NewControls;
    external_id?: string;
    kind: "direct" | "group" | "channel";
    members?: Array<string>;
    metadata?: Record<string, unknown>;
    open_history?: boolean;
    peer?: string;
    title?: string;
    users?: Array<NewUser>;
}
export interface UpdateConversationRequest {
    description?: string;
    encrypted?: boolean;
    metadata?: Record<string, unknown>;
    picture?: string;
    policy?: Policy;
    timer?: number;
    title?: string;
}
export interface Bans {
    until?: Record<string, string>;
    users: Array<string>;
}
export interface BanRequest {
    delete_messages?: boolean;
    until?: string;
}
export interface SetControlsRequestPermissions {
    add_members?: "member" | "admin" | "owner" | "nobody" | "default";
    attach?: "member" | "admin" | "owner" | "nobody" | "default";
    call?: "member" | "admin" | "owner" | "nobody" | "default";
    delete?: "member" | "admin" | "owner" | "nobody" | "default";
    describe?: "member" | "admin" | "owner" | "nobody" | "default";
    edit?: "member" | "admin" | "owner" | "nobody" | "default";
    invite?: "member" | "admin" | "owner" | "nobody" | "default";
    leave?: "member" | "admin" | "owner" | "nobody" | "default";
    mention_everyone?: "member" | "admin" | "owner" | "nobody" | "default";
    pin?: "member" | "admin" | "owner" | "nobody" | "default";
    poll?: "member" | "admin" | "owner" | "nobody" | "default";
    react?: "member" | "admin" | "owner" | "nobody" | "default";
    send?: "member" | "admin" | "owner" | "nobody" | "default";
    set_metadata?: "member" | "admin" | "owner" | "nobody" | "default";
    set_timer?: "member" | "admin" | "owner" | "nobody" | "default";
    thread?: "member" | "admin" | "owner" | "nobody" | "default";
}
export interface SetControlsRequest {
    follow_threads?: boolean;
    frozen?: boolean;
    joined_before?: string;
    locked?: boolean;
    max_length?: number;
    permissions?: SetControlsRequestPermissions;
    public?: boolean;
    slow_mode?: number;
}
export interface SeqRange {
    from: number;
    to?: number;
}
export interface ExportedReaction {
    emoji: string;
    seq?: number;
    user?: string;
}
export interface ExportedMember {
    archived?: boolean;
    gaps?: Array<SeqRange>;
    hidden?: Array<SeqRange>;
    marked_unread?: boolean;
    muted_until?: string;
    pinned?: boolean;
    reactions?: Array<ExportedReaction>;
    read: number;
    read_concealed?: boolean;
    role: "member" | "admin" | "owner";
    silenced_until?: string;
    user: string;
}
export interface AttachedFile {
    duration?: number;
    height?: number;
    kind: "image" | "video" | "audio" | "document";
    name?: string;
    size?: number;
    type?: string;
    width?: number;
}
export interface ExportedVote {
    options: Array<number>;
    user: string;
}
export interface ExportedPoll {
    closed?: boolean;
    totals?: Array<number>;
    voters: number;
    votes?: Array<ExportedVote>;
}
export interface ExportedEntry {
    at: string;
    caption?: string;
    card?: Record<string, unknown>;
    data?: string;
    edited?: string;
    expires?: string;
    files?: Array<AttachedFile>;
    forwarded?: boolean;
    from: string;
    hidden_from?: Array<string>;
    kind: "text" | "image" | "video" | "audio" | "document" | "ciphertext";
    markdown?: boolean;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    metadata?: Record<string, unknown>;
    notice?: boolean;
    pinned?: boolean;
    poll?: ExportedPoll;
    reaction_count?: number;
    reactions?: Array<ExportedReaction>;
    reply_to?: number;
    seq: number;
    text?: string;
    thread?: number;
    thread_only?: boolean;
    timer?: number;
}
export interface ConversationExport {
    accounts?: Array<string>;
    bans?: Bans;
    conversation?: Inspected;
    cursor?: string;
    left_out?: Record<string, number>;
    members?: Array<ExportedMember>;
    messages?: Array<ExportedEntry>;
}
export interface ExportConversationQuery {
    cursor?: string;
}
export interface Flaw {
    message: string;
    where?: string;
}
export interface Problem {
    code: number;
    detail?: string;
    expected?: number;
    flaws?: Array<Flaw>;
    name: string;
    retry_after_ms?: number;
    status: number;
    title: string;
}
export interface ChangeRefusal {
    index: number;
    problem: Problem;
}
export interface ChangeRefusals {
    refused: Array<ChangeRefusal>;
}
export interface ImportedChange {
    at?: string;
    card?: Record<string, unknown>;
    data?: string;
    emoji?: string;
    seq: number;
    text?: string;
    type: "edit" | "reaction" | "read";
    user?: string;
}
export interface ImportChangesRequest {
    changes: Array<ImportedChange>;
}
export interface ImportRecord {
    at?: string;
    deleted?: boolean;
    digest?: string;
    edited_digest?: string;
    from: string;
    has_reactions?: boolean;
    pinned?: boolean;
    seq: number;
}
export interface ImportRecords {
    last: number;
    messages: Array<ImportRecord>;
    to: number;
}
export interface ListImportsQuery {
    after?: number;
}
export interface Ticket {
    expires: string;
    media: string;
    url: string;
}
export interface UploadAsRequest {
    from: string;
    sha256: string;
    size: number;
    type: string;
}
export interface AdminAddMembersRequest {
    share_history?: boolean;
    users: Array<string>;
}
export interface HideAsRequest {
    conceal_read?: boolean;
    messages?: Array<SeqRange>;
}
export interface MarkAsRequest {
    delivered?: number;
    read?: number;
    thread?: number;
    timeline_only?: boolean;
}
export interface PreferAsRequest {
    archived?: boolean;
    marked_unread?: boolean;
    muted_until?: string;
    pinned?: boolean;
}
export interface AdminSetRoleRequest {
    role: "member" | "admin" | "owner";
}
export interface SilenceMemberRequest {
    until: string;
}
export interface CallState {
    answered?: string;
    ended?: string;
    follows?: number;
    moved?: boolean;
    phase: "ringing" | "active" | "missed" | "declined" | "ended";
    started: string;
    users?: Array<string>;
    video?: boolean;
}
export interface SystemEvent {
    by_operator?: boolean;
    policy?: Policy;
    role?: string;
    seq?: number;
    timer?: number;
    title?: string;
    type: "created" | "added" | "removed" | "left" | "role" | "renamed" | "described" | "policy" | "joined" | "timer" | "encrypted" | "encryption_reset" | "frozen" | "unfrozen" | "pinned" | "unpinned";
    users?: Array<string>;
}
export interface PollOption {
    count: number;
    mine?: boolean;
    users?: Array<string>;
}
export interface PollResult {
    closed?: boolean;
    options?: Array<PollOption>;
    voters: number;
}
export interface Reaction {
    count: number;
    emoji: string;
    mine?: boolean;
    users?: Array<string>;
}
export interface ThreadSummary {
    authors?: Array<string>;
    count: number;
    following?: boolean;
    last?: number;
    last_at?: string;
}
export interface Message {
    at: string;
    call?: CallState;
    caption?: string;
    card?: Record<string, unknown>;
    data?: string;
    deleted?: boolean;
    edited?: string;
    event?: SystemEvent;
    failed?: boolean;
    files?: Array<AttachedFile>;
    forwarded?: boolean;
    from: string;
    from_name?: string;
    from_picture?: string;
    from_staff?: boolean;
    imported?: string;
    kind: "text" | "image" | "video" | "audio" | "document" | "ciphertext" | "system";
    markdown?: boolean;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    message_id: string;
    metadata?: Record<string, unknown>;
    moderated?: boolean;
    notice?: boolean;
    number?: number;
    pinned?: boolean;
    poll?: PollResult;
    reactions?: Array<Reaction>;
    replies?: ThreadSummary;
    reply_to?: number;
    seq: number;
    silent?: boolean;
    stream?: string;
    streaming?: boolean;
    text?: string;
    thread?: number;
    thread_only?: boolean;
}
export interface Withheld {
    from: number;
    reason: "not_yours" | "hidden" | "expired";
    to: number;
}
export interface Messages {
    from: number;
    last: number;
    messages: Array<Message>;
    to: number;
    version: number;
    withheld?: Array<Withheld>;
}
export interface InspectMessagesQuery {
    before?: number;
    after?: number;
    limit?: number;
    timeline_only?: boolean;
}
export interface Outcome {
    conversation: string;
    message_id?: string;
    problem?: Problem;
    seq?: number;
    warning?: string;
}
export interface Outcomes {
    messages: Array<Outcome>;
}
export interface ImportMessagesQuery {
    skip_unknown_mentions?: boolean;
}
export interface Imported {
    at: string;
    card?: Record<string, unknown>;
    data?: string;
    forwarded?: boolean;
    from: string;
    kind?: "text" | "image" | "video" | "audio" | "document" | "ciphertext";
    markdown?: boolean;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    metadata?: Record<string, unknown>;
    notice?: boolean;
    reply_to?: number;
    text?: string;
    thread?: number;
    thread_only?: boolean;
}
export interface ImportMessagesRequest {
    after?: number;
    messages: Array<Imported>;
    partial?: boolean;
    quiet?: boolean;
    silent?: boolean;
    stop?: boolean;
}
export interface EditAnyMessageRequest {
    card?: Record<string, unknown>;
    data?: string;
    text?: string;
}
export interface ReactAsRequest {
    emoji: string;
}
export interface ThreadPage {
    more: boolean;
    replies: Array<Message>;
    root?: Message;
    summary: ThreadSummary;
    version: number;
}
export interface AdminGetThreadQuery {
    before?: number;
    after?: number;
    limit?: number;
}
export interface ImportPollTotalsRequest {
    totals?: Array<number>;
    voters: number;
}
export interface MessageVersion {
    at: string;
    by_backend?: boolean;
    caption?: string;
    card?: Record<string, unknown>;
    data?: string;
    files?: Array<AttachedFile>;
    text?: string;
}
export interface MessageVersions {
    cursor?: string;
    versions: Array<MessageVersion>;
}
export interface ListMessageVersionsQuery {
    cursor?: string;
    limit?: number;
}
export interface Voters {
    cursor?: string;
    users: Array<string>;
}
export interface AdminListVotersQuery {
    option: number;
    cursor?: string;
    limit?: number;
}
export interface VoteAsRequest {
    options: Array<number>;
}
export interface Write {
    early_ms?: number;
    ms: number;
    receipt?: boolean;
    user: string;
}
export interface Step {
    at: string;
    ms: number;
    step: "reading" | "read" | "decoded" | "proposed" | "writing" | "durable" | "applied" | "told";
}
export interface Way {
    at: string;
    conversation: string;
    delivered: number;
    from: string;
    left: Array<Write>;
    members: number;
    missing: Array<string>;
    read: number;
    seq: number;
    sessions: number;
    sockets: "known" | "partly" | "unknown" | "elsewhere";
    steps: Array<Step>;
}
export interface MessageList {
    cursor?: string;
    messages: Array<Message>;
    version: number;
}
export interface AdminListPinsQuery {
    cursor?: string;
}
export interface Sent {
    at: string;
    message_id: string;
    seq: number;
}
export interface StartReplyRequest {
    from: string;
    markdown?: boolean;
    mentions?: Array<string>;
    metadata?: Record<string, unknown>;
    reply_to?: number;
    thread?: number;
    thread_only?: boolean;
}
export interface Appended {
    size: number;
    stop: boolean;
}
export interface AppendReplyRequest {
    offset: number;
    text?: string;
}
export interface FinishReplyRequest {
    failed?: boolean;
    text: string;
}
export interface PostMessageRequest {
    card?: Record<string, unknown>;
    data?: string;
    forwarded?: boolean;
    from: string;
    kind?: "text" | "image" | "video" | "audio" | "document" | "ciphertext";
    markdown?: boolean;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    metadata?: Record<string, unknown>;
    notice?: boolean;
    reply_to?: number;
    silent?: boolean;
    text?: string;
    thread?: number;
    thread_only?: boolean;
}
export interface AdminListThreadsQuery {
    cursor?: string;
    limit?: number;
}
export interface ShowTypingRequest {
    from: string;
    stopped?: boolean;
}
export interface EventUser {
    id: string;
    user?: string;
}
export interface EventFile {
    kind: "image" | "video" | "audio" | "document";
    name?: string;
    type?: string;
    size?: number;
    width?: number;
    height?: number;
    duration?: number;
}
export interface EventCall {
    phase: "ringing" | "active" | "missed" | "declined" | "ended";
    video?: boolean;
    started: string;
    answered?: string;
    ended?: string;
    moved?: boolean;
    follows?: number;
}
export interface EventPolicy {
    admins_send: boolean;
    members_add: boolean;
    members_edit: boolean;
    open_history: boolean;
}
export interface EventControls {
    frozen?: boolean;
    frozen_by_backend?: boolean;
    locked?: boolean;
    follow_threads?: boolean;
    public?: boolean;
    hold?: boolean;
    max_length?: number;
    joined_before?: string;
    slow_mode?: number;
    permissions?: Record<string, "member" | "admin" | "owner" | "nobody">;
}
export interface EventData {
    tenant?: number;
    conversation?: string;
    conversation_kind?: "direct" | "group" | "channel";
    version?: number;
    actor?: EventUser;
    seq?: number;
    message_id?: string;
    redacted?: "deleted" | "expired" | "damaged" | "too_large";
    by_operator?: boolean;
    blocked?: boolean;
    kind?: "text" | "image" | "video" | "audio" | "document" | "ciphertext";
    text?: string;
    data?: string;
    caption?: string;
    files?: Array<EventFile>;
    reply_to?: number;
    thread?: number;
    thread_only?: boolean;
    forwarded?: boolean;
    mentions?: Array<EventUser>;
    mentions_everyone?: boolean;
    notice?: boolean;
    silent?: boolean;
    markdown?: boolean;
    failed?: boolean;
    card?: Record<string, unknown>;
    media?: Array<string>;
    metadata?: Record<string, unknown> | null;
    imported?: string;
    author?: EventUser;
    call?: EventCall;
    seqs?: Array<number>;
    emoji?: string;
    options?: Array<number>;
    users?: Array<EventUser>;
    share_history?: boolean;
    role?: "member" | "admin" | "owner";
    until?: string;
    unread?: number;
    total?: number;
    from?: number;
    to?: number;
    service?: boolean;
    name?: string;
    title?: string;
    external_id?: string;
    changed?: "title" | "description" | "picture" | "metadata" | "policy" | "timer" | "encrypted" | "encryption_reset";
    description?: string;
    picture?: string;
    policy?: EventPolicy;
    controls?: EventControls;
    timer?: number;
    encrypted?: boolean;
    encryption_reset?: boolean;
    report?: number;
    reason?: string;
}
export interface CloudEvent {
    specversion: string;
    id: string;
    source: string;
    type: EventType | (string & {});
    subject?: string;
    time: string;
    datacontenttype: string;
    data: EventData;
}
export interface EventPage {
    cursor: string;
    events: Array<CloudEvent>;
    more: boolean;
}
export interface ListEventsQuery {
    cursor?: string;
    reader?: string;
    types?: Array<string>;
    limit?: number;
    wait?: number;
}
export interface EventConsumer {
    backlog_bytes: number;
    cursor: string;
    error?: string;
    failures: number;
    gaps: number;
    lag_seconds: number;
    name: string;
    published: number;
    suspended: boolean;
    tenants?: Array<number>;
}
export interface ConsumerList {
    consumers: Array<EventConsumer>;
}
export interface ReplayConsumerRequest {
    cursor?: string;
}
export interface SuspensionTerms {
    reason?: string;
    until?: string;
}
export interface ExportedUser {
    account: string;
    blocked?: Array<string>;
    hide_reads?: boolean;
    last_seen_to?: "shared" | "everybody" | "nobody";
    metadata?: Record<string, unknown>;
    name?: string;
    picture?: string;
    service?: boolean;
    suspension?: SuspensionTerms;
    user: string;
}
export interface UserExport {
    cursor?: string;
    users: Array<ExportedUser>;
}
export interface ExportUsersQuery {
    cursor?: string;
    limit?: number;
}
export interface AdminPreviewLinkRequest {
    url: string;
}
export interface SendAsRequest {
    card?: Record<string, unknown>;
    conversation?: string;
    data?: string;
    forwarded?: boolean;
    from: string;
    kind?: "text" | "image" | "video" | "audio" | "document" | "ciphertext";
    markdown?: boolean;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    metadata?: Record<string, unknown>;
    reply_to?: number;
    silent?: boolean;
    text?: string;
    thread?: number;
    thread_only?: boolean;
    users?: Array<string>;
}
export interface Profile {
    hide_reads?: boolean;
    last_seen_to?: "shared" | "everybody" | "nobody";
    metadata?: Record<string, unknown>;
    name?: string;
    picture?: string;
    service?: boolean;
    user: string;
}
export interface Profiles {
    profiles: Array<Profile>;
}
export interface AdminListProfilesQuery {
    user: Array<string>;
}
export interface EarlierVersion {
    caption?: string;
    data?: string;
    files?: Array<AttachedFile>;
    text?: string;
}
export interface Copy {
    caption?: string;
    card?: Record<string, unknown>;
    data?: string;
    earlier?: Array<EarlierVersion>;
    files?: Array<AttachedFile>;
    from: string;
    kind: "text" | "image" | "video" | "audio" | "document" | "ciphertext";
    media?: Array<string>;
    quoted?: boolean;
    seq: number;
    text?: string;
    title?: boolean;
}
export interface Report {
    at: string;
    by: string;
    closed?: boolean;
    conversation: string;
    copies?: Array<Copy>;
    messages: Array<number>;
    reason?: string;
    seq: number;
}
export interface Reports {
    open: number;
    reports: Array<Report>;
}
export interface ListReportsQuery {
    after?: number;
    limit?: number;
    status?: "open" | "closed";
    order?: "oldest" | "newest";
}
export interface SearchMatch {
    ranges: Array<number>;
    text: string;
}
export interface FoundMessage {
    at: string;
    call?: CallState;
    caption?: string;
    card?: Record<string, unknown>;
    conversation: string;
    data?: string;
    deleted?: boolean;
    edited?: string;
    event?: SystemEvent;
    failed?: boolean;
    files?: Array<AttachedFile>;
    forwarded?: boolean;
    from: string;
    from_name?: string;
    from_picture?: string;
    from_staff?: boolean;
    imported?: string;
    kind: "text" | "image" | "video" | "audio" | "document" | "ciphertext" | "system";
    markdown?: boolean;
    match: SearchMatch;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    message_id: string;
    metadata?: Record<string, unknown>;
    moderated?: boolean;
    notice?: boolean;
    number?: number;
    pinned?: boolean;
    poll?: PollResult;
    reactions?: Array<Reaction>;
    replies?: ThreadSummary;
    reply_to?: number;
    seq: number;
    silent?: boolean;
    stream?: string;
    streaming?: boolean;
    text?: string;
    thread?: number;
    thread_only?: boolean;
}
export interface SearchPage {
    archived?: boolean;
    cursor?: string;
    encrypted?: Array<string>;
    messages: Array<FoundMessage>;
    unavailable?: boolean;
}
export interface AdminSearchMessagesQuery {
    q: string;
    conversation?: string;
    sender?: string;
    kind?: "text" | "image" | "video" | "audio" | "document";
    since?: string;
    until?: string;
    archive?: boolean;
    cursor?: string;
    limit?: number;
    user?: string;
}
export interface AdminSearchUsersQuery {
    q: string;
    limit?: number;
}
export interface ShardStats {
    id: number;
    overloaded: number;
    requests: number;
    since: string;
    writes: number;
}
export interface ServerStats {
    at: string;
    connections: number;
    incomplete?: boolean;
    shards: Array<ShardStats>;
}
export interface Token {
    expires: string;
    token: string;
}
export interface CreateTokenRequest {
    read_only?: boolean;
    ttl?: number;
    user: string;
}
export interface TenantUsage {
    conversations: number;
    messages: number;
    tenant: number;
    users: number;
    users_seen: number;
}
export interface UsageReport {
    erase_within_seconds: number;
    since: string;
    tenants: Array<TenantUsage>;
}
export interface GetUsageQuery {
    since?: string;
}
export interface ListedUser {
    created: string;
    erasing?: boolean;
    metadata?: Record<string, unknown>;
    name?: string;
    picture?: string;
    service?: boolean;
    suspended?: boolean;
    user: string;
}
export interface UserList {
    cursor?: string;
    users: Array<ListedUser>;
}
export interface ListUsersQuery {
    cursor?: string;
    limit?: number;
}
export interface ImportUsersRequest {
    users: Array<NewUser>;
}
export interface Erased {
    cursor?: string;
    deleted: number;
    held?: boolean;
    kept: number;
}
export interface EraseUserQuery {
    messages?: boolean;
    cursor?: string;
}
export interface Device {
    created: string;
    id: string;
    name?: string;
    platform?: string;
    push?: "web" | "apns" | "apns_sandbox" | "fcm" | "fcm_installation";
    push_address?: string;
    seen: string;
}
export interface User {
    devices: Array<Device>;
    erasing?: boolean;
    hide_reads?: boolean;
    last_seen_to?: "shared" | "everybody" | "nobody";
    metadata?: Record<string, unknown>;
    name?: string;
    picture?: string;
    seen?: string;
    service?: boolean;
    suspended?: boolean;
    suspension?: SuspensionTerms;
    user: string;
}
export interface UnreadThread {
    count: number;
    first: number;
    last: number;
    mentions?: number;
    root: number;
}
export interface Conversation {
    active?: string;
    amended?: number;
    archived?: boolean;
    backend_owned?: boolean;
    blocked?: boolean;
    changed: string;
    controls?: Controls;
    delivered: number;
    description?: string;
    encrypted?: boolean;
    external_id?: string;
    id: string;
    kind?: "direct" | "group" | "channel";
    last: number;
    left?: boolean;
    marked_unread?: boolean;
    may?: Array<string>;
    members?: number;
    mentions?: number;
    metadata?: Record<string, unknown>;
    muted_until?: string;
    peer?: Member;
    picture?: string;
    pinned?: boolean;
    pinned_messages?: Array<number>;
    policy?: Policy;
    preview?: Message;
    read: number;
    role?: "member" | "admin" | "owner";
    silenced_until?: string;
    timer?: number;
    title?: string;
    total_unread?: number;
    unread: number;
    unread_threads?: Array<UnreadThread>;
    version: number;
}
export interface List {
    conversations: Array<Conversation>;
    cursor?: string;
    pinned: Array<Conversation>;
}
export interface InspectListQuery {
    cursor?: string;
    limit?: number;
    archived?: boolean;
}
export interface ExportedMessage {
    at: string;
    call?: CallState;
    caption?: string;
    card?: Record<string, unknown>;
    conversation: string;
    data?: string;
    deleted?: boolean;
    edited?: string;
    event?: SystemEvent;
    failed?: boolean;
    files?: Array<AttachedFile>;
    forwarded?: boolean;
    from: string;
    from_name?: string;
    from_picture?: string;
    from_staff?: boolean;
    imported?: string;
    kind: "text" | "image" | "video" | "audio" | "document" | "ciphertext" | "system";
    markdown?: boolean;
    media?: Array<string>;
    mentions?: Array<string>;
    mentions_everyone?: boolean;
    message_id: string;
    metadata?: Record<string, unknown>;
    moderated?: boolean;
    notice?: boolean;
    number?: number;
    pinned?: boolean;
    poll?: PollResult;
    reactions?: Array<Reaction>;
    replies?: ThreadSummary;
    reply_to?: number;
    seq: number;
    silent?: boolean;
    stream?: string;
    streaming?: boolean;
    text?: string;
    thread?: number;
    thread_only?: boolean;
}
export interface Exported {
    complete?: boolean;
    conversation?: Conversation;
    cursor?: string;
    message?: ExportedMessage;
    problem?: Problem;
    user?: User;
}
export interface ExportUserQuery {
    cursor?: string;
}
export interface SetPrivacyAsRequest {
    block?: Array<string>;
    hide_reads?: boolean;
    last_seen_to?: "shared" | "everybody" | "nobody";
    unblock?: Array<string>;
}
export interface ReportPage {
    cursor?: string;
    reports: Array<Report>;
}
export interface ListReportsAboutQuery {
    cursor?: string;
    limit?: number;
}
export interface SearchUserMessagesQuery {
    q: string;
    conversation?: string;
    sender?: string;
    kind?: "text" | "image" | "video" | "audio" | "document";
    since?: string;
    until?: string;
    archive?: boolean;
    cursor?: string;
    limit?: number;
}
export interface SuspendUserWithRequest {
    reason?: string;
    until?: string;
}
