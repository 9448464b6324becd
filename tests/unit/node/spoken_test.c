/*
 * spoken_test.c - every message of every protocol as this version of the protocols writes it, byte for byte.
 *
 * Nodes of neighbouring releases work together, so these bytes do not change as long as HELLO_LOWEST .. HELLO_HIGHEST hold this
 * version. Whoever needs more messages adds rows, and a skill (discovery/card.h), and sends them only to peers that have it.
 * Whoever needs others raises HELLO_HIGHEST, goes on writing these to peers that speak only this version (hello_version), and adds
 * a table for the new one. See spoken.h.
 */
#include "stores/locks/lock_state.h"
#include "mesh/discovery/announce_wire.h"
#include "mesh/discovery/entry.h"
#include "mesh/discovery/excerpt.h"
#include "mesh/discovery/exchange_wire.h"
#include "mesh/discovery/refresh.h"
#include "consensus/member/group_wire.h"
#include "io/links/hello.h"
#include "node/report.h"
#include "consensus/raft/raft_wire.h"
#include "consensus/service/beat_wire.h"
#include "consensus/service/bond_wire.h"
#include "consensus/service/client_wire.h"
#include "streams/protocol/stream_wire.h"

#include "spoken_2.h"

typedef enum error reader(struct bytes message);

static struct speech speech = {.spoken = spoken_2, .count = sizeof spoken_2 / sizeof *spoken_2};

/* Also what others say has to be understood. The message is dropped. */
static void say(const char *protocol, unsigned kind, struct blob *blob, reader *read)
{
	speech_say(&speech, protocol, kind, blob_bytes(blob));
	assert_int_equal(read(blob_bytes(blob)), OK);
	blob_drop(blob);
}

static struct id named(const char *name)
{
	return id_hash(bytes_of_text(name));
}

/* ---- what each protocol reads ---- */

static enum error read_announce(struct bytes message)
{
	struct announce_message out;
	return announce_wire_get(message, &out);
}

static enum error read_exchange(struct bytes message)
{
	struct exchange_message out;
	enum error error = exchange_wire_decode(message, &out);

	if (error == OK)
		exchange_wire_fini(&out);
	return error;
}

static enum error read_stream(struct bytes message)
{
	struct stream_message out;
	return stream_wire_decode(message, &out);
}

static enum error read_handshake(struct bytes message)
{
	struct handshake out;
	return bond_wire_decode_handshake(message, &out);
}

static enum error read_bond(struct bytes message)
{
	struct group_hello out;
	return bond_wire_kind(message) != 0 ? bond_wire_decode(message, &out) : ERROR_MALFORMED;
}

static enum error read_remember(struct bytes message)
{
	struct beat_remember out;
	return beat_wire_decode_remember(message, &out);
}

static enum error read_beat(struct bytes message)
{
	struct beat_reader beat;
	struct beat_repeat out;

	for (beat_wire_open(&beat, message); beat_wire_next(&beat, &out);)
		continue;
	return cbor_end(&beat.in);
}

static enum error read_group(struct bytes message)
{
	struct group_message out;
	return group_wire_decode(message, &out);
}

static enum error read_raft(struct bytes message)
{
	struct raft_message out;
	return raft_wire_decode(message, &out);
}

static enum error read_request(struct bytes message)
{
	struct client_request out;
	return client_wire_decode_request(message, &out);
}

static enum error read_reply(struct bytes message)
{
	struct client_reply out;
	return client_wire_decode_reply(message, &out);
}

/* ---- what is said ---- */

static void say_announce(struct entry *entry)
{
	for (unsigned kind = ANNOUNCE_GOSSIP; kind <= ANNOUNCE_RELAX; kind++) {
		struct message_id id = {named("peer"), {1000, 70000}, true};
		struct announce_message message = {.kind = (enum announce_kind)kind, .flag = true, .round = 3, .id = id,
			.whole = {{2, blob_bytes(entry->signed_bytes)}}, .whole_count = 1, .way = {named("way")}, .way_count = 1,
			.sample = {named("a"), named("b")}, .sample_count = 2, .have = {{id, 4, false}}, .have_count = 1};
		struct catalog_peer refreshed = {.entry = entry, .is_refresh = true, .before = 1000};
		uint8_t refresh[REFRESH_SIZE];

		if (kind == ANNOUNCE_REFRESH) {
			assert_true(refresh_encode(&refreshed, refresh));
			message.whole[0].signed_bytes = bytes_of(refresh, sizeof refresh);
		}
		say("announce", kind, announce_wire_put(&message), read_announce);
	}
}

static void say_exchange(const struct entry *entry)
{
	struct exchange_scope scope = {.bits = EXCHANGE_BITS_MIN, .open = {0x81}};
	struct catalog_digest digest = {{1, UINT64_MAX}};
	uint64_t sum[1 << EXCHANGE_BITS_MIN] = {1, 2, 3, 4, 5, 6, 7, UINT64_MAX};
	struct exchange_frame list = {.kind = EXCHANGE_LIST}, want = {.kind = EXCHANGE_WANT}, give = {.kind = EXCHANGE_GIVE},
		all = {.kind = EXCHANGE_ALL};
	struct id wanted = named("peer");
	struct entry_label label;
	enum error error = entry_peek(blob_bytes(entry->signed_bytes), &label);

	assert_int_equal(error, OK);
	exchange_wire_put_head(&list, &label);
	exchange_wire_put_id(&want, &wanted);
	exchange_wire_put_entry(&give, blob_bytes(entry->signed_bytes), 500, 0);
	exchange_wire_put_entry(&all, blob_bytes(entry->signed_bytes), 500, 1234);
	say("catalog-sync", EXCHANGE_DIGEST, exchange_wire_digest(70000, &digest, 12), read_exchange);
	say("catalog-sync", EXCHANGE_EQUAL, exchange_wire_plain(EXCHANGE_EQUAL), read_exchange);
	say("catalog-sync", EXCHANGE_LIST, exchange_wire_close(&list, true), read_exchange);
	say("catalog-sync", EXCHANGE_WANT, exchange_wire_close(&want, false), read_exchange);
	say("catalog-sync", EXCHANGE_GIVE, exchange_wire_close(&give, false), read_exchange);
	say("catalog-sync", EXCHANGE_ASK_ALL, exchange_wire_plain(EXCHANGE_ASK_ALL), read_exchange);
	say("catalog-sync", EXCHANGE_ALL, exchange_wire_close(&all, false), read_exchange);
	say("catalog-sync", EXCHANGE_SUMS, exchange_wire_sums(EXCHANGE_BITS_MIN, sum), read_exchange);
	say("catalog-sync", EXCHANGE_DIFFER, exchange_wire_differ(&scope), read_exchange);
}

static struct blob *batch(void)
{
	struct blob *records = blob_new(64, 3);

	memcpy(records->data + records->end, "\x42hi", 3);
	records->end += 3;
	stream_wire_batch(records, 300, 1);
	return records;
}

static void say_streams(void)
{
	struct id stream = named("logs");
	struct stream_message picked = {.sequence = 300, .count = 2, .span = 3, .skipped = 1, .picked = bytes_of("\x05", 1),
		.records = bytes_of("\x41x\x41y", 4)};
	struct stream_message join = {.stream = stream, .name = named("crew"), .reader.key = 7, .room = 4};
	struct peer_lack no_ticket = {.kind = PEER_HAS_TICKET, .fault = JWT_EXPIRED, .issuer = bytes_of_text("office")};
	struct peer_lack too_far = {.kind = PEER_RTT_WITHIN, .rtt_us = 5000};

	say("streams", STREAM_SUBSCRIBE, stream_wire_subscribe(&stream, bytes_of_text("")), read_stream);
	say("streams", STREAM_STARTED, stream_wire_started(300), read_stream);
	say("streams", STREAM_BATCH, batch(), read_stream);
	say("streams", STREAM_END, stream_wire_end(&(struct stream_sum){5, 70000, named("x")}), read_stream);
	say("streams", STREAM_END_ACK, stream_wire_end_ack(true), read_stream);
	say("streams", STREAM_QUEUED, stream_wire_queued(), read_stream);
	say("streams", STREAM_PICKED, stream_wire_picked(&picked), read_stream);
	say("streams", STREAM_NEXT, stream_wire_next(300, 7), read_stream);
	say("streams", STREAM_REFUSED, stream_wire_refused(&no_ticket), read_stream);
	say("streams", STREAM_REFUSED, stream_wire_refused(&too_far), read_stream);
	say("streams", STREAM_LEFT, stream_wire_left(301, true), read_stream);
	say("streams", STREAM_ATTACH, stream_wire_attach(&stream, bytes_of_text(""), &(struct reader_claim){7, 8, 300}), read_stream);
	say("streams", STREAM_PLACED, stream_wire_placed(300, 8, 301), read_stream);
	say("streams", STREAM_TAKEN, stream_wire_taken(301), read_stream);
	say("streams", STREAM_PARTED, stream_wire_parted(301, true, false), read_stream);
	say("streams", STREAM_JOIN, stream_wire_join(&join), read_stream);
	say("streams", STREAM_GIVEN, stream_wire_given(300, 2, 1, bytes_of("\x41x\x41y", 4)), read_stream);
	say("streams", STREAM_DONE, stream_wire_done(300, TASK_FAILED), read_stream);
	say("streams", STREAM_ASK, stream_wire_ask(), read_stream);
	say("streams", STREAM_ANSWER, stream_wire_answer(300, 7, bytes_of_text("part")), read_stream);
	say("streams", STREAM_SINCE, stream_wire_since((struct origin){ORIGIN_AGE, 60000}), read_stream);
	say("streams", STREAM_STATUS, stream_wire_status(300, 3), read_stream);
}

static void say_stream_accounting(void)
{
	struct id peer = named("peer");
	struct stamp stamp = {.produced = 1700000000000, .origin = stamp_origin_new(&peer, "web1"), .again = true};
	struct stream_intro intro = {.uptime = 700, .record_max = 1000, .wants_stamps = true, .label = bytes_of_text("crew"),
		.to = {LIMIT_OFFSET, 90}, .run = 8, .first = 10, .acknowledged = 20, .next = 30};

	say("streams", STREAM_INTRO, stream_wire_intro(&intro), read_stream);
	say("streams", STREAM_SESSION, stream_wire_session(&(struct stream_session){9, 90, true}), read_stream);
	say("streams", STREAM_STAMP, stream_wire_stamp(&stamp, false), read_stream);
	say("streams", STREAM_OVERSIZED, stream_wire_oversized(300, 70000), read_stream);
	say("streams", STREAM_EXPOSED, stream_wire_exposed(301), read_stream);
	say("streams", STREAM_PEEK, stream_wire_peek(), read_stream);
	say("streams", STREAM_OTHERS, stream_wire_others(&(struct id){{1}}, bytes_of((uint8_t[40]){2, [39] = 1}, 40)), read_stream);
	say("streams", STREAM_DAMAGED, stream_wire_damaged(5, 2), read_stream);
	say("streams", STREAM_MODE, stream_wire_mode(&(struct group_mode){ORDER_BY_KEY, {.attempts = 3}, "id"}), read_stream);
	say("streams", STREAM_RENEW, stream_wire_renew(9, bytes_of((uint8_t[17]){[7] = 2, [15] = 5, 1}, 17)), read_stream);
	say("streams", STREAM_LEASE, stream_wire_lease(&(struct lease_grant){9, 7500, {PROGRESS_BLOCKED, 1}}), read_stream);
	say("streams", STREAM_DESCRIBE, stream_wire_describe(), read_stream);
	say("streams", STREAM_ABOUT, stream_wire_about(&(struct stream_about){{RECORD_FORM_RAW, 3, 5, 4, 5}, 7, true, false}), read_stream);
	say("streams", STREAM_SPARE, stream_wire_spare(), read_stream);
	say("streams", STREAM_COMPRESSED, stream_wire_compressed(7, 2, bytes_of_text("frame")), read_stream);
	say("streams", STREAM_GROW, stream_wire_grow(65536), read_stream);
	say("streams", STREAM_FIELDS, stream_wire_fields((struct field_survey){100, 5}), read_stream);
	say("streams", STREAM_DATE, stream_wire_date(1700000000000), read_stream);
	say("streams", STREAM_WORK, stream_wire_work(&(struct stream_work){{1000, 60000}, 500, true}), read_stream);
	say("streams", STREAM_POLICY, stream_wire_policy(&(struct retry_policy){20, {1000, 60000}}), read_stream);
	say("streams", STREAM_FAILED,
		stream_wire_failed(300, &(struct member_failure){{65, true, 999, bytes_of_text("no")}, FAILED_BATCH_FIRST}),
		read_stream);
	say("streams", STREAM_CARRIES, stream_wire_carries(1), read_stream);
	say("streams", STREAM_HOLD, stream_wire_hold(true), read_stream);
	say("streams", STREAM_IDLE, stream_wire_idle(IDLE_BACKOFF), read_stream);
	say("streams", STREAM_POSTPONE, stream_wire_postpone(300, 999), read_stream);
	stamp.stored = 1764000000098;
	say("streams", STREAM_STORED, stream_wire_stamp(&stamp, false), read_stream);
	stamp_drop(&stamp);
}

static void say_bonds(void)
{
	struct group_hello hello = {.incarnation = 7, .lineage = named("lineage"), .preference = PREFER_NORMAL, .durable = true,
		.expect = 3, .commit = 300, .position = 250, .leader = named("leader"), .arbiter = 9};
	struct handshake handshake = {.group = named("group"), .role = BOND_CLIENT, .number = 5, .proof = named("proof")};

	say("handshake", BOND_CLIENT, bond_wire_handshake(&handshake), read_handshake);
	handshake.role = BOND_MEMBER;
	handshake.lane = 1;
	handshake.has_hello = true;
	handshake.hello = hello;
	say("handshake", BOND_MEMBER, bond_wire_handshake(&handshake), read_handshake);
	say("bond", BOND_HELLO, bond_wire_hello(&hello), read_bond);
	say("bond", BOND_PING, bond_wire_sign(BOND_PING), read_bond);
	say("bond", BOND_PONG, bond_wire_sign(BOND_PONG), read_bond);
	say("bond", BOND_REMEMBER, beat_wire_remember(&(struct beat_remember){TOPIC_CLOCK, 300, bytes_of_text("m")}), read_remember);
	struct beat_writer beat = {0};
	beat_wire_add(&beat, &(struct beat_repeat){.alias = 300});
	beat_wire_add(&beat, &(struct beat_repeat){299, 40, bytes_of_text("t")});
	say("bond", BOND_BEAT, beat_wire_finish(&beat, 7), read_beat);
}

static void say_profile(void)
{
	struct buffer encoded = {0};

	profile_put(&encoded, &(struct profile){.lineage = named("lineage"), .position = 250, .state_hash = named("state"),
		.index = 300, .echo = 20, .voters = 3, .on_disk = true, .confirmed = true, .redirects = true});
	speech_say(&speech, "profile", 0, buffer_bytes(&encoded));
	buffer_fini(&encoded);
}

static void say_groups(void)
{
	for (unsigned kind = MESSAGE_PROPOSE; kind < MESSAGE_END; kind++) {
		struct group_message message = {.kind = (enum group_message_kind)kind, .lineage = named("lineage"), .what = 1,
			.index = 300, .number = 70000, .root = named("root"), .bytes = bytes_of_text("bytes"),
			.meta = {.index = 300, .term = 4, .position = 250, .chain = {{9}}, .chunks = 3, .configuration_index = 2,
				.root = named("chunks"),
				.configuration.incoming = {.count = 1, .member = {{named("peer"), 77}}}}};

		say("group", kind, group_wire_encode(&message), read_group);
	}
	say_profile();
}

static void say_raft(void)
{
	struct log_entry entry = {.head = {.index = 8, .term = 9, .kind = ENTRY_COMMANDS, .commands = 1},
		.payload = blob_copy(bytes_of_text("command"))};

	for (unsigned kind = RAFT_PREVOTE; kind < RAFT_KINDS; kind++) {
		struct raft_message message = {.kind = (enum raft_message_kind)kind, .lineage = named("lineage"), .from = 3, .to = 4,
			.term = 70000, .last_index = 5, .last_term = 6, .transfer = true, .granted = true, .prev_index = 7,
			.prev_term = 8, .prev_chain = {{9, 9}}, .commit = 10, .match = 11, .index = 12, .index_term = 13, .round = 14,
			.id = 15, .count = 1, .entry = &entry};

		say("raft", kind, raft_wire_encode(&message), read_raft);
	}
	blob_drop(entry.payload);
}

/* What the programs choose otherwise than above. */
static void say_choices(void)
{
	const struct client_request request[] = {
		{.kind = REQUEST_PROPOSE, .ticket = 1, .feed = true, .bytes = bytes_of_text("bytes")},
		{.kind = REQUEST_QUERY, .ticket = 1, .level = QUERY_LOCAL, .bytes = bytes_of_text("bytes")},
		{.kind = REQUEST_QUERY, .ticket = 1, .level = QUERY_STRONG},      /* a barrier */
		{.kind = REQUEST_FOLLOW, .ticket = 1, .what = FOLLOW_LOG, .position = 300},
		{.kind = REQUEST_FOLLOW, .ticket = 1, .what = FOLLOW_STATUS},
		{.kind = REQUEST_FOLLOW, .ticket = 1, .what = FOLLOW_ALL_CHANGES},
		{.kind = REQUEST_ADMIN, .ticket = 1, .verb = VERB_DISCARD, .peer = named("lineage")},
		{.kind = REQUEST_HISTORIES, .ticket = 1},
		{.kind = REQUEST_HEALTH, .ticket = 1},
	};

	for (size_t i = 0; i < sizeof request / sizeof *request; i++)
		say("request", request[i].kind, client_wire_request(&request[i]), read_request);
}

static void say_clients(void)
{
	for (unsigned kind = REQUEST_PROPOSE; kind <= REQUEST_ADMIN; kind++) {
		struct client_request request = {.kind = (enum client_request_kind)kind, .ticket = 300, .level = QUERY_STRONG,
			.position = 250, .wait = 1000, .what = FOLLOW_CHANGES, .verb = VERB_DECLARE_DEAD, .peer = named("peer"),
			.bytes = bytes_of_text("bytes")};

		say("request", kind, client_wire_request(&request), read_request);
	}
	say_choices();
	say("stage", 11, client_wire_request(&(struct client_request){.kind = REQUEST_PROPOSE, .ticket = 300, .is_staged = true,
		.bytes = bytes_of_text("bytes")}), read_request);
	say("seal", REQUEST_SEAL, client_wire_request(&(struct client_request){.kind = REQUEST_SEAL, .ticket = 300,
		.seal = {{named("history"), 40}, 3, 1, true}}), read_request);
	say("reply", REPLY_RESULT, client_wire_reply(&(struct client_reply){.kind = REPLY_RESULT, .ticket = 300,
		.outcome = ERROR_BUSY, .position = 250, .bytes = bytes_of_text("bytes")}), read_reply);
	say("reply", REPLY_EVENT, client_wire_reply(&(struct client_reply){.kind = REPLY_EVENT, .ticket = 300,
		.event = EVENT_CHANGE, .position = 250, .term = 4, .bytes = bytes_of_text("bytes")}), read_reply);
}

/* The outcomes that have a number on the wire. */
static void say_outcomes(void)
{
	for (unsigned outcome = OK; outcome < ERROR_COUNT; outcome++) {
		struct blob *reply = client_wire_reply(
			&(struct client_reply){.kind = REPLY_RESULT, .ticket = 1, .outcome = (enum error)outcome});
		struct client_reply back;

		assert_int_equal(client_wire_decode_reply(blob_bytes(reply), &back), OK);
		if (back.outcome == (enum error)outcome)
			say(error_name(back.outcome), REPLY_RESULT, reply, read_reply);
		else
			blob_drop(reply);
	}
}

static enum error read_lock(struct bytes message)
{
	struct lock_command out;
	return lock_command_decode(message, &out);
}

static void say_locks(void)
{
	for (unsigned verb = LOCK_ACQUIRE; verb <= LOCK_EXPIRE; verb++) {
		struct lock_command command = {.verb = (enum lock_verb)verb, .name = bytes_of_text("backup"), .owner = named("owner"),
			.token_min = 70000, .grace = 1000, .renewals = 3};
		struct buffer out = {0};

		lock_command_encode(&command, &out);
		say("lock", verb, blob_copy(buffer_bytes(&out)), read_lock);
		buffer_fini(&out);
	}
}

static enum error read_report(struct bytes message)
{
	struct report_message out;
	return report_decode(message, &out);
}

static void say_item(const struct report_item *item)
{
	struct buffer items = {0};

	report_put_item(&items, item);
	say("report", REPORT_TELL, report_encode_tell(REPORT_COMPLETE, 1, buffer_bytes(&items)), read_report);
	buffer_fini(&items);
}

static void say_reports(void)
{
	const struct id group = named("group"), stream = named("stream"), peer = named("peer");
	const struct bytes text = bytes_of_text("trouble");
	const struct report_item items[] = {
		{REPORT_PRODUCER, .producer = {.stream = stream, .records = 12, .subscribers = 14, .waiting = 15}},
		{REPORT_SUBSCRIBER, .subscriber = {.stream = stream, .peer = peer, .records = 12, .bytes = 13, .queued = 16,
			.dropped = 17, .age = 1}},
		{REPORT_CONSUMER, .consumed_stream = stream},
		{REPORT_CHANNEL, .channel = {.stream = stream, .peer = peer, .state = CHANNEL_RUNNING, .records = 12,
			.bytes = 13, .missed = 17, .age = 1}},
		{REPORT_TROUBLE, .trouble = text},
		{REPORT_COUNTS, .counted = {18, 19, 20, 21, 22, 23, 24, 25, 26}},
		{REPORT_LINK, .link = {.peer = peer, .way = WAY_RELAYED, .rtt_us = 27}},
		{REPORT_BACKLOG, .backlog = {.stream = stream, .group = group, .label = text, .members = 9, .offset = 28,
			.records = 12, .bytes = 13, .in_flight = 29, .failed = 30, .oldest_age = 1}},
		{REPORT_MEMBER, .member = {.group = group, .peer = peer, .host = text}}};

	say("report", REPORT_ASK, report_encode_ask(REPORT_OF_NODE | REPORT_OF_GROUPS | REPORT_OF_STREAMS), read_report);
	for (size_t i = 0; i < sizeof items / sizeof *items; i++)
		say_item(&items[i]);
	say_item(&(struct report_item){.kind = REPORT_NODE, .node = {.version = bytes_of_text("1.2.3")}});
	say_item(&(struct report_item){.kind = REPORT_GROUP,
		.group = {.status.health = {HEALTH_WEAK, 1, CONDITION_DISK_FULL, false},
			.disk_used = 31,
			.disk_free = 32,
			.jobs_ready = 33,
			.jobs_running = 34,
			.jobs_failed = 35,
			.locks_held = UINT64_MAX}});
	say_item(&(struct report_item){.kind = REPORT_SEED,
		.seed = {.address = bytes_of_text("192.0.2.1:6677"),
			.is_missed = true,
			.failure = ERROR_REFUSED}});
	say_item(&(struct report_item){.kind = REPORT_KEYS,
		.keys = {.group = named("group"),
			.count = 2,
			.digest = named("keys")}});
	say_item(&(struct report_item){.kind = REPORT_EXPECT, .expect = {named("group"), 3}});
}

static void say_gate(void)
{
	say_item(&(struct report_item){.kind = REPORT_GATE, .gate = {named("group"), 1, 0, 0}});
	say("request", REQUEST_ADMIN,
		client_wire_request(&(struct client_request){.kind = REQUEST_ADMIN, .ticket = 1, .verb = VERB_OPEN_GATE}), read_request);
}

static void say_losses(void)
{
	const struct bytes text = bytes_of_text("text");
	const struct report_backlog backlog = {named("stream"), named("group"), text, 1, 2, 3, 4, 5, 6, 7, .lost = 8, .blocked = 9,
		.version = 10, .epoch = 11, .dismissed = {12, 13}};
	struct report_item holder = {REPORT_HOLDER, .backlog = backlog};
	struct buffer items = {0};

	say_item(&(struct report_item){REPORT_TROUBLE, .trouble = text, .fault_code = FAULT_DISK, .fault_kind = text, .fault_name = text});
	say_item(&(struct report_item){REPORT_COUNTS, .counted = {[COUNT_FAILED_REQUESTS] = 1, 2, 3, 4, 5}});
	say_item(&(struct report_item){REPORT_BACKLOG, .backlog = backlog});
	say_item(&(struct report_item){REPORT_ABSENT, .absent = {named("group"), KNOWN_PRODUCER, text, text, named("peer"), FATE_LEFT, true, 9, 10, 0}});
	holder.backlog.kind = BACKLOG_FILE;
	holder.backlog.stall = STALL_UNREADABLE;
	holder.backlog.fate = FATE_VANISHED;
	report_put_item(&items, &holder);
	say("report", REPORT_POST, report_encode_post(1, buffer_bytes(&items)), read_report);
	say("report", REPORT_DISMISS, report_encode_dismiss(&(struct report_dismissal){named("stream"), named("group"), 1, 2, 3, 4, true}), read_report);
	say_item(&(struct report_item){REPORT_RECEIPT, .receipt = {1, 2, 3, true}});
	say_item(&(struct report_item){REPORT_GROUP, .group = {.has_job_history = true, .jobs_lost = 1, .jobs_age = 2}});
	say_item(&(struct report_item){REPORT_ABSENT, .absent = {.name = text, .fate = FATE_VANISHED, .cause = ABSENCE_FAILURE}});
	say_item(&(struct report_item){REPORT_REPLICA, .replica = {named("group"), 1, REPLICA_HAS_FAILED, {named("history"), 3, 4, 5}}});
	buffer_fini(&items);
}

static void say_detailed_follow(void)
{
	say("request", REQUEST_FOLLOW, client_wire_request(&(struct client_request){.kind = REQUEST_FOLLOW, .ticket = 1,
		.what = FOLLOW_CHANGES, .is_detailed = true}), read_request);
	say("reply", REPLY_EVENT, client_wire_reply(&(struct client_reply){.kind = REPLY_EVENT, .ticket = 1, .event = EVENT_CHANGE,
		.position = 2, .term = 4, .ends = ENDS_PREFIX | ENDS_KEY}), read_reply);
}

static void say_find(void)
{
	struct buffer query = {0};

	excerpt_encode_query(&(struct excerpt_query){"map", "users", 16, {"cut off"}}, &query);
	say("catalog-sync", EXCHANGE_FIND, exchange_wire_find(buffer_bytes(&query)), read_exchange);
	buffer_fini(&query);
}

static void the_bytes_of_version_2_stay_as_they_are(void **state)
{
	struct keypair pair = {.seed = {1, 2, 3}};
	struct card card = {.network = named("network"), .version = {1000, 70000}};

	(void)state;
	crypto_ed25519.derive(&pair);
	card.peer = pair.public_key;
	struct entry *entry = entry_sign(&card, &pair, &crypto_ed25519);
	say_announce(entry);
	say_exchange(entry);
	say_streams();
	say_stream_accounting();
	say_bonds();
	say_groups();
	say_raft();
	say_clients();
	say_outcomes();
	say_locks();
	say_reports();
	say_gate();
	say_item(&(struct report_item){.kind = REPORT_STORING, .storing_group = named("group")});
	say_losses();
	say_detailed_follow();
	say_item(&(struct report_item){REPORT_HOLDER, .backlog = {.kind = BACKLOG_SPOOL, .groups = {1, 2, 3, 0}}});
	say_item(&(struct report_item){.kind = REPORT_GATE, .gate = {named("group"), 3, 2, 1}});
	say("request", REQUEST_ADMIN,
		client_wire_request(&(struct client_request){.kind = REQUEST_ADMIN, .ticket = 1, .verb = VERB_OPEN_LEVEL(2)}), read_request);
	say_item(&(struct report_item){REPORT_MEMORY, .memory = {3, 2, 1}});
	say_item(&(struct report_item){REPORT_SIZE, .size = {named("group"), 1, UINT64_MAX}});
	say_item(&(struct report_item){REPORT_BACKLOG, .backlog.delay = {DELAY_KEY_LIMIT, 1, 2}});
	say_item(&(struct report_item){REPORT_ACCOUNT, .account = {1, {2, 3, 4, 5, 6, 7, 8, 9}}});
	say_find();
	say_item(&(struct report_item){REPORT_BACKLOG,
		.backlog = {.delay = {DELAY_SLOW_CONSUMER, 1, 2}, .kept = 3, .awaited = named("peer")}});
	say_item(&(struct report_item){REPORT_HOLDER, .backlog = {.kind = BACKLOG_SPOOL, .failed = 2, .kept = 1}});
	say_item(&(struct report_item){REPORT_GROUP, .group = {.has_job_history = true, .is_on_hold = true, .jobs_finished = 1}});
	say_item(&(struct report_item){REPORT_BACKLOG, .backlog = {.is_on_hold = true, .finished = 1}});
	say_item(&(struct report_item){REPORT_CLIENT,
		.client = {CLIENT_ROLE_MEMBER, named("peer"), bytes_of_text("host"), bytes_of_text("0.9.0"), 1, named("group"),
			bytes_of_text("billing"), bytes_of_text("shop"), bytes_of_text("./sock")}});
	speech_end(&speech);
	entry_drop(entry);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_bytes_of_version_2_stay_as_they_are),
	};

	speech.writes = argc > 1 && strcmp(argv[1], "--write") == 0;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
