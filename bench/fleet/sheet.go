package fleet

// line is one figure of the model.
type line struct {
	name string // as formulas call it, and --set
	unit string // of the figure, and of what is measured or assumed
	is   string // the formula
	what string
}

// section is some lines under a heading.
type section struct {
	title string
	given bool // by who asks; numbers of other sections are assumptions
	lines []line
}

// oneShard is the row of fleet.json whose costs are known by role.
const oneShard = "fleet.nodes4_shards1_redis."

// marginal is the formula for a role's CPU for one more "msg" or "return". Results of one rate have only the average, which is higher.
// Noise can put a small cost below zero.
func marginal(role, unit string) string {
	return "max(0, first(" + oneShard + role + "_marginal_cpu_us_per_" + unit + ", " + oneShard + role + "_cpu_us_per_" + unit + "))"
}

// fixed is the formula for the cores that a role uses under that load, whatever its rate.
func fixed(role, unit string) string {
	return "max(0, first(" + oneShard + role + "_fixed_cores_" + unit + ", 0))"
}

const serverSection = "One standalone server"

// sheet is the model: each line may use those above it.
var sheet = []section{
	{"Requirements", true, []line{
		{"users", "users", "500e6", "Registered users"},
		{"connections", "connections", "50e6", "Peak concurrent connections"},
		{"peak", "messages/s", "700e3", "Target rate in the busiest second"},
		{"daily", "messages/day", "20e9", "Daily volume"},
		{"size", "B/message", "200", "Uncompressed text and header"},
		{"history", "years", "5", "Retention"},
	}},
	{"Workload", false, []line{
		{"groups_10", "%", "18", "Messages sent to groups of 10; messages to no group are direct"},
		{"groups_50", "%", "6", "Messages sent to groups of 50"},
		{"groups_500", "%", "1", "Messages sent to groups of 500"},
		{"recipients", "", "1 - groups_10 - groups_50 - groups_500 + 9 * groups_10 + 49 * groups_50 + 499 * groups_500", "Mean recipients per message"},
		{"online", "%", "20", "Recipients online; the first always counts as online"},
		{"further", "", "(recipients - 1) * online", "Online recipients after the first"},
		{"encrypted", "%", "50", "End-to-end encrypted messages, which do not compress"},
		{"stay", "minutes", "30", "Connection lifetime"},
		{"logins", "connections/s", "connections / stay", ""},
		{"pages", "pages/connection", "5", "History pages of 50 messages read from disk"},
	}},
	{"Unit costs", false, []line{
		{"gateway", "µs/message", marginal("gateway", "msg"), "Gateways' CPU for one more direct message and its receipt"},
		{"gateway_busy", "µs/message", "gateway_50k.gateway_cpu_us_per_msg", "The same on busy gateways without TLS; with results of one rate, it gives the low end of a range"},
		{"leader", "µs/message", marginal("leader", "msg"), "The leader's CPU for them"},
		{"follower", "µs/message", marginal("follower", "msg"), "Each follower's CPU for them"},
		{"gateway_fixed", "cores", fixed("gateway", "msg"), "What a gateway process uses while messages flow, whatever their rate"},
		{"leader_fixed", "cores", fixed("leader", "msg"), "The same for the leader of a shard"},
		{"follower_fixed", "cores", fixed("follower", "msg"), "The same for each follower"},
		{"measured_busy", "%", "100 * (fleet.nodes4_shards1_redis.server_cores + fleet.nodes4_shards1_redis.harness_cores) / fleet.machine_cores", "Use of the cores when those were measured"},
		{"measured_rate", "messages/s", "fleet.nodes4_shards1_redis.msgs_per_s", "The rate of their one shard; it should be near `shard_rate`"},
		{"measured_span", "", "first(" + oneShard + "high_msgs_per_s / " + oneShard + "msgs_per_s, 1)", "The second rate, relative to that one"},
		{"sharding", "", "1", "Factor for `gateway`, `leader` and `follower`, if the shards are quieter or busier than that one"},
		{"direct", "µs/message", "(gateway + max(leader, follower) - follower) * sharding", "CPU that is spent once, not on every replica"},
		{"front", "%", "gateway / (gateway + max(leader, follower) - follower)", "Share of `direct` spent in gateways"},
		{"agree", "µs/message", "follower * sharding", "CPU per replica to replicate, log and apply"},
		{"steps", "", "10", "Socket reads and writes for a direct message of the TypeScript SDK, with typing and both receipts; `direct` has 5"},
		{"ticks", "", "groups_10 * ((1 + 8 * online) * (1 + 8 * online) - 1)", "Receipt writes to the other members in groups of 10; larger groups get none"},
		{"spread", "", "(steps + 2 * further + ticks) / 5", "Socket work relative to `direct`"},
		{"at_gateway", "µs/message", "direct * front * spread", ""},
		{"at_store", "µs/message", "direct * (1 - front) * spread", "Routing and rules on the conversation's leader"},
		{"keep", "µs/message", "engine_human.cpu_us_per_msg - engine_human.harness_cpu_us_per_msg", "Storage CPU per replica, including compaction"},
		{"mark", "µs/message", "max(0, engine_price.cpu_us_per_msg - engine_price.without_receipts.cpu_us_per_msg) / 2", "CPU per receipt and replica"},
		{"page", "µs", "engine_reads.read_us_merged_p50", "Cold page read, all counted as CPU"},
		{"idle", "cores/connection", "gateway_idle.idle_cores / gateway_idle.users", "Heartbeat CPU"},
		{"login", "µs/connection", "gateway_connect.cpu_us_per_return", "A standalone server's CPU for a reconnect, without TLS"},
		{"return_gateway", "µs/connection", marginal("gateway", "return"), "A gateway's CPU for one more returning user: TLS handshake, login and sync"},
		{"return_leader", "µs/connection", marginal("leader", "return"), "The leader's CPU for that user"},
		{"return_follower", "µs/connection", marginal("follower", "return"), "Each follower's CPU for that user"},
		{"return_gateway_fixed", "cores", fixed("gateway", "return"), "What a gateway process uses while users return, whatever their rate"},
		{"return_leader_fixed", "cores", fixed("leader", "return"), "The same for the leader of a shard"},
		{"return_follower_fixed", "cores", fixed("follower", "return"), "The same for each follower"},
		{"measured_logins", "connections/s", oneShard + "returns_per_s", "The rate of returning users in that measurement, or the lower of two"},
		{"return_sharding", "", "max(1, first(fleet.nodes3_shards64_redis.marginal_cpu_us_per_return / " + oneShard + "marginal_cpu_us_per_return, " +
			"fleet.nodes3_shards64_redis.cpu_us_per_return / " + oneShard + "cpu_us_per_return))", "CPU for that user with 64 shards, relative to one"},
		{"renewal", "%", "100 * fleet.nodes4_shards1_redis.idle_cores / (4 * 3)", "Share of a core that a process spends on each peer: pings, liveness and leases"},
		{"replica", "MiB", "fleet.nodes3_shards64_redis.idle_rss_mb / 64 / fleet.replicas", "Memory of a resting replica"},
		{"session", "KiB/connection", "gateway_50k.gateway_kib_per_connection + gateway_50k.kernel_kib_per_connection", "Gateway and kernel memory, without TLS"},
		{"hot", "B/message", "years.segments.stored_bytes_per_msg", "Size in segments, with indexes"},
		{"sealed", "B/message", "years.pages.stored_bytes_per_msg", "Size after sealing"},
		{"archived", "B/message", "years.archive.stored_bytes_per_msg", "Size in the archive"},
		{"opaque", "B/message", "engine_log.stored_bytes_per_msg", "Size without compression, used for ciphertext"},
		{"written", "B/message", "engine_human.disk_bytes_per_msg", "Disk writes, including log and compaction"},
		{"logged", "B/message", "fleet.nodes4_shards1_redis.nodes_disk_bytes_per_msg / fleet.replicas", "Raft log writes per replica"},
		{"sample", "B/message", "gateway_50k.size", "Message size in the benchmarks"},
	}},
	{"Design assumptions", false, []line{
		{"copies", "copies", "3", "Replicas, one per zone"},
		{"spare", "", "1.5", "Headroom to serve the peak from two zones of three"},
		{"busy", "%", "60", "Peak CPU and network utilization"},
		{"full", "%", "70", "Disk and memory utilization"},
		{"young", "days", "30", "Age at which messages are sealed"},
		{"local", "days", "365", "Age at which messages move to the archive"},
		{"shard_disk", "TB", "2", "Local data of one shard"},
		{"shard_users", "users", "5e6", "Users whose home is one shard"},
		{"shard_cores", "cores", "4", "CPU that one shard's leader can use"},
		{"marks", "", "1", "Receipts per additional recipient"},
		{"envelope", "B/message", "60", "Encryption overhead"},
		{"headers", "B/message", "150", "TCP, TLS, WebSocket and ID overhead"},
		{"tls_login", "µs/connection", "600", "A standalone server's CPU for a resumed TLS handshake"},
		{"tls_session", "KiB/connection", "8", "TLS memory"},
		{"picture", "B/message", "2000", "Attachments: one of 200 kB per 100 messages"},
		{"index", "B/message", "0.3", "Memory for segment indexes and filters"},
		{"account", "B/user", "850", "Memory for a user and their devices"},
		{"entry", "B/connection", "230", "Redis memory per presence entry"},
		{"told", "commands/connection", "2", "Redis commands to write and remove an entry"},
		{"lookups", "commands/message", "0.5", "Presence lookups that miss the cache"},
		{"rewrite", "minutes", "16", "Interval at which all entries are rewritten"},
	}},
	{"Machine sizes", false, []line{
		{"gateway_cores", "cores", "16", "Each as fast as a benchmark core"},
		{"gateway_memory", "GiB", "64", ""},
		{"gateway_network", "Gbit/s", "10", ""},
		{"store_cores", "cores", "32", ""},
		{"store_memory", "GiB", "256", ""},
		{"store_disk", "TB", "60", "Eight SSDs"},
		{"store_writes", "GB/s", "4", "Sustained write rate"},
		{"store_network", "Gbit/s", "25", ""},
		{"redis_memory", "GiB", "32", ""},
		{"redis_commands", "commands/s", "100e3", ""},
	}},
	{"Reconnects and background traffic", false, []line{
		{"copy", "µs/message", "keep + agree + (recipients - 1) * marks * mark", "CPU per replica"},
		{"gateway_return", "µs/connection", "return_gateway * return_sharding", "A returning user in this fleet"},
		{"store_return", "µs/connection", "(return_leader + (copies - 1) * return_follower) * return_sharding", ""},
		{"rough_gateways", "machines", "max(2, (peak * at_gateway + logins * gateway_return) / gateway_cores / busy * spare)", "Gateways for the messages and returning users alone"},
		{"rough_stores", "machines", "max(copies, (peak * (at_store + copies * copy) + logins * store_return) / store_cores / busy * spare)", "Stores for the messages and returning users alone"},
		{"gateway_waking", "cores", "rough_gateways * (gateway_fixed + return_gateway_fixed)", "The fixed costs of all gateways"},
		{"gateway_background", "cores", "rough_gateways * rough_stores * renewal", "Each gateway talks to each node"},
		{"store_background", "cores", "rough_stores * (rough_gateways + rough_stores - 1) * renewal", "Each node talks to every other process"},
	}},
	{"Gateways", false, []line{
		{"gateway_work", "cores", "peak * at_gateway + connections * idle + logins * gateway_return + gateway_waking + gateway_background", "Messages, heartbeats, reconnects, fixed costs and background traffic"},
		{"gateway_held", "GB", "connections * (session + tls_session)", "Memory for all connections"},
		{"gateway_traffic", "Gbit/s", "peak * (2 + further) * (size + headers) * 2", "Traffic with clients and stores"},
		{"gateways_by_cpu", "machines", "gateway_work / gateway_cores / busy * spare", ""},
		{"gateways_by_memory", "machines", "gateway_held / gateway_memory / full * spare", ""},
		{"gateways_by_network", "machines", "gateway_traffic / gateway_network / busy * spare", ""},
		{"gateways", "machines", "ceil(max(2, gateways_by_cpu, gateways_by_memory, gateways_by_network))", ""},
		{"sessions", "connections", "connections / gateways", "Per gateway"},
		{"storm", "s", "connections / 3 * gateway_return / (gateways * gateway_cores - gateway_work)", "Time to reconnect a third of all clients, if the gateways' CPU is the only limit"},
	}},
	{"Stores", false, []line{
		{"hot_bytes", "B/message", "((1 - encrypted) * hot + encrypted * (opaque + envelope)) * size / sample", ""},
		{"sealed_bytes", "B/message", "((1 - encrypted) * sealed + encrypted * (opaque + envelope)) * size / sample", ""},
		{"archived_bytes", "B/message", "((1 - encrypted) * archived + encrypted * (opaque + envelope)) * size / sample", ""},
		{"on_disk", "TB", "daily * (min(young, local, history) * hot_bytes + (min(local, history) - min(young, local, history)) * sealed_bytes)", "One replica of the local data"},
		{"shards_by_disk", "shards", "on_disk / shard_disk", ""},
		{"shards_by_users", "shards", "users / shard_users", ""},
		{"shards_by_cpu", "shards", "(peak * (at_store + copy) + logins * (return_leader + pages * page)) / shard_cores / busy", ""},
		{"shards", "shards", "power2(max(1, shards_by_disk, shards_by_users, shards_by_cpu))", "A power of two, so that all have the same size"},
		{"shard_rate", "messages/s", "peak / shards", "The peak of each shard"},
		{"shard_peak", "messages/s", "shard_cores * busy / (at_store + copy)", "What one shard carries by these costs, without reconnects and fixed costs"},
		{"partitions", "partitions", "max(256, shards)", "`--partitions`, at most 4,096"},
		{"shard_fixed", "cores", "(leader_fixed + (copies - 1) * follower_fixed) * min(1, shard_rate / measured_rate)",
			"A shard's fixed cost for messages; below the measured rate, it falls in proportion"},
		{"shard_return_fixed", "cores", "(return_leader_fixed + (copies - 1) * return_follower_fixed) * min(1, logins / shards / measured_logins)",
			"The same for returning users"},
		{"store_waking", "cores", "shards * (shard_fixed + shard_return_fixed)", "Each shard has its own log and Raft group"},
		{"store_work", "cores", "peak * (at_store + copies * copy) + logins * (store_return + pages * page) + store_waking + store_background", "Messages, replication, reconnects, history reads, fixed costs and background traffic"},
		{"store_kept", "TB", "on_disk * copies", "All replicas"},
		{"store_held", "GB", "daily * min(local, history) * index * copies + users * account * copies + shards * copies * replica", "Memory that grows with the data and the shards"},
		{"store_written", "GB/s", "peak * (written * size / sample + logged) * copies", ""},
		{"store_traffic", "Gbit/s", "peak * (size + headers) * (copies - 1 + 2 + further)", "Traffic with replicas and gateways"},
		{"stores_by_cpu", "machines", "store_work / store_cores / busy * spare", ""},
		{"stores_by_disk", "machines", "store_kept / store_disk / full", "No headroom: a lost zone is not re-replicated"},
		{"stores_by_memory", "machines", "store_held / store_memory / full", ""},
		{"stores_by_writes", "machines", "store_written / store_writes / busy", ""},
		{"stores_by_network", "machines", "store_traffic / store_network / busy * spare", ""},
		{"stores", "machines", "ceil(max(copies, stores_by_cpu, stores_by_disk, stores_by_memory, stores_by_writes, stores_by_network))", ""},
	}},
	{"Redis", false, []line{
		{"redis_held", "GB", "connections * entry * 2", "Presence entries, with one replica"},
		{"redis_work", "commands/s", "(logins + connections / rewrite) * told + peak * lookups", ""},
		{"redis_by_memory", "machines", "redis_held / redis_memory / full", ""},
		{"redis_by_commands", "machines", "redis_work / redis_commands * 2", "With one replica each"},
		{"redis", "machines", "ceil(max(6, redis_by_memory, redis_by_commands))", "At least three primaries and three replicas"},
	}},
	{"Totals", false, []line{
		{"machines", "machines", "gateways + stores + redis", ""},
		{"work", "cores", "gateway_work + store_work", "CPU in use at the peak"},
		{"crowd", "connections", "gateway_50k.users", "Largest benchmark"},
		{"crowd_work", "cores", "gateway_50k.server_cores", "Its CPU use, with one replica"},
		{"crowds_work", "cores", "connections / crowd * crowd_work", "Cross-check for `work`: that benchmark scaled to all connections, which is several times `peak`"},
		{"objects", "TB", "on_disk + daily * (history - min(local, history)) * archived_bytes", "A backup of the local data, plus the archive"},
		{"pictures", "TB", "daily * history * picture", "Attachments; not included in the cost"},
	}},
	{serverSection, false, []line{
		{"run_users", "users", "one_server.users", "Users in the run of `parley bench run one-server`"},
		{"run_connections", "connections", "one_server.users * one_server.connected", ""},
		{"run_rate", "messages/s", "one_server.msgs_per_s", ""},
		{"run_logins", "connections/s", "one_server.users * one_server.connected / one_server.session_s", ""},
		{"run_further", "", "4.65", "`further` in that run"},
		{"run_work", "cores", "one_server.server_cores", "CPU of all the server's processes in that run"},
		{"run_held", "GiB", "one_server.rss_mb / 1024", "Their peak resident memory"},
		{"run_session", "KiB/connection", "gateway_50k.gateway_kib_per_connection", "The part of `session` that is resident memory"},
		{"run_message", "µs/message", "max(0, run_work - run_connections * idle - run_logins * login) / run_rate", "Without heartbeats and logins"},
		{"server_message", "µs/message", "run_message * (1 + further) / (1 + run_further)", "CPU per message, in proportion to its deliveries"},
		{"server_work", "cores", "peak * server_message + connections * idle + logins * (login + tls_login + pages * page)", "Peak CPU"},
		{"server_cores", "cores", "power2(max(2, server_work / busy))", "At least the two cores of the benchmarks"},
		{"server_engine", "GiB", "run_held - min(run_held, run_connections * run_session + run_users * account)", "Memory that is not per user or connection"},
		{"cached", "B/user", "5000", "Conversation cache: 30 direct conversations of 330 bytes, each shared by two users"},
		{"row_memory", "GiB", "1", "Its limit, `--row-memory`"},
		{"buffers", "MiB", "4 * 64 + 64", "Heads (memtables) and the block cache"},
		{"server_cache", "GiB", "min(row_memory, users * cached) + buffers", "A short run does not fill these"},
		{"server_indexes", "GiB", "daily * min(local, history) * index", ""},
		{"server_held", "GiB", "server_engine + server_cache + server_indexes + gateway_held + users * account", "Peak memory"},
		{"server_memory", "GiB", "power2(server_held / full)", ""},
		{"server_disk", "GB", "on_disk / full", "Without attachments"},
		{"servers_by_users", "machines", "users / shard_users", "A server has the limits of one shard"},
		{"servers_by_disk", "machines", "on_disk / shard_disk", ""},
		{"servers_by_cpu", "machines", "server_work / store_cores / busy", "It is at most as large as a store machine"},
		{"servers_by_memory", "machines", "server_held / store_memory / full", ""},
		{"servers", "machines", "ceil(max(1, servers_by_users, servers_by_disk, servers_by_cpu, servers_by_memory))",
			"Above 1, the load needs a cluster with shards"},
	}},
	{"Cost", false, []line{
		{"gateway_price", "USD/month", "400", ""},
		{"store_price", "USD/month", "4000", ""},
		{"redis_price", "USD/month", "200", ""},
		{"object_price", "USD/TB/month", "20", ""},
		{"traffic_price", "USD/TB", "50", "Internet egress"},
		{"machine_cost", "USD/month", "gateways * gateway_price + stores * store_price + redis * redis_price", ""},
		{"object_cost", "USD/month", "objects * object_price", "At full retention"},
		{"traffic_cost", "USD/month", "daily * (1 + further) * (size + headers) * traffic_price", ""},
		{"cost", "USD/month", "machine_cost + object_cost + traffic_cost", ""},
		{"cost_of_user", "USD/user/year", "cost / users", ""},
	}},
}
