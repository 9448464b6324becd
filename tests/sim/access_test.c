/*
 * access_test.c - admission and revocation under partitions, restarts and reordered messages; see README.md.
 *
 * Each host runs mesh/access. The oracle knows every policy that a CA has signed, as a version, a mode and a mask, and judges
 * the hosts by that record alone.
 */
#include "mesh/access/access.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/rng.h"
#include "tests/sim/seed_runner.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define SEEDS 200
#define STEPS 250
#define HOSTS_MAX 8
#define CAS 2
#define POLICIES_MAX (STEPS + 16)
#define MESSAGES_MAX 2048

enum counter { REVOKED, UNCERTIFIED, FORGED, CLOSED, CONFLICTS, REPLAYS, RESTORES, LOST_WRITES, SECOND_CERTIFICATES, COUNTERS };
static const char *const counter_name[COUNTERS] = {"revoked hosts refused", "hosts without a certificate refused",
	"copied credentials refused", "connections closed by a policy", "conflicting policies", "old policies replayed",
	"CA directories restored", "policies lost in a crash", "hosts admitted by their other certificate"};

/* The oracle's record of a signed policy. Host n has the serial number n + 1 under both CAs. */
struct signed_policy {
	size_t ca;
	uint64_t version;
	uint64_t chosen_at; /* the version in which the administrator chose this mode */
	bool is_enforcing;
	unsigned revoked;   /* bit n: host n */
	struct buffer encoded;
};

struct host {
	struct host_file file;   /* without parts: the host has no host file */
	bool trusts[CAS];
	struct access *access;
	uint64_t generation;     /* the last that it has acted on */
	const struct signed_policy *held[CAS], *stored[CAS];
	bool side;               /* of the partition */
};

/* One host's end of its connection to another. */
struct end {
	uint64_t connection;     /* 0: none */
	bool is_proven;
	struct access_peer peer;
};

enum message_kind { DIAL, ACCEPT, POLICY, CLOSE };
struct message {
	enum message_kind kind;
	size_t from, to;
	uint64_t connection;
	struct buffer payload;
};

struct world {
	struct rng rng;
	struct id network;
	struct keypair ca_key[CAS];
	const struct signed_policy *ca_policy[CAS], *ca_backup[CAS];
	struct signed_policy policy[POLICIES_MAX];
	struct host host[HOSTS_MAX];
	struct end end[HOSTS_MAX][HOSTS_MAX];
	struct message message[MESSAGES_MAX];
	size_t policies, hosts, messages;
	uint64_t connections, *count;
	bool restores, was_restored;
	const char *failure;
};

static size_t draw(struct world *world, size_t bound)
{
	return (size_t)rng_below(&world->rng, bound);
}

static void expect(struct world *world, bool holds, const char *failure)
{
	if (!holds && !world->failure)
		world->failure = failure;
}

static struct keypair new_key(struct world *world)
{
	struct keypair key;

	for (size_t i = 0; i < SEED_SIZE; i++)
		key.seed[i] = (uint8_t)draw(world, 256);
	sim_crypto.derive(&key);
	return key;
}

/* ---- the oracle ---- */

static const struct signed_policy *find_policy(const struct world *world, struct bytes encoded)
{
	for (size_t i = 0; i < world->policies; i++)
		if (bytes_equal(buffer_bytes(&world->policy[i].encoded), encoded))
			return &world->policy[i];
	return NULL;
}

static bool follows(const struct signed_policy *later, const struct signed_policy *earlier)
{
	return !earlier || later == earlier || (later->version > earlier->version && (earlier->revoked & ~later->revoked) == 0);
}

static void check_policies(struct world *world, struct host *host)
{
	for (size_t i = 0; i < host->file.part_count; i++) {
		const struct signed_policy *now = find_policy(world, access_encoded_policy(host->access, i));

		expect(world, now != NULL, "a host holds a policy that no CA signed");
		if (!now)
			return;
		expect(world, host->trusts[now->ca], "a host holds a policy of a foreign CA");
		expect(world, follows(now, host->held[now->ca]), "a host went back to an older policy, or forgot a revocation");
		const struct signed_policy *before = host->held[now->ca];
		expect(world, !before || !before->is_enforcing || now->is_enforcing || now->chosen_at > before->chosen_at,
			"a host stopped enforcing without a later decision of the administrator");
		host->held[now->ca] = now;
	}
}

/* What host `at` must decide about host `about`, given the policies that it holds. */
static enum error verdict(const struct world *world, size_t at, size_t about)
{
	const struct host *host = &world->host[at];
	bool is_revoked = false, is_enforcing = false;

	for (size_t ca = 0; ca < CAS; ca++) {
		if (!host->trusts[ca])
			continue;
		is_enforcing |= host->held[ca]->is_enforcing;
		if (world->host[about].trusts[ca] && !(host->held[ca]->revoked >> about & 1))
			return OK;
		is_revoked |= world->host[about].trusts[ca];
	}
	if (is_revoked)
		return ERROR_PEER_REVOKED;
	return is_enforcing ? ERROR_PEER_UNCERTIFIED : OK;
}

static void check_end(struct world *world, size_t at, size_t about)
{
	const struct host *host = &world->host[at], *peer = &world->host[about];
	const struct host_certificate *certificate = world->end[at][about].peer.certificate;
	bool shares_ca = (host->trusts[0] && peer->trusts[0]) || (host->trusts[1] && peer->trusts[1]);

	expect(world, verdict(world, at, about) == OK, "a host stays connected to a peer that its policy refuses");
	expect(world, (certificate != NULL) == shares_ca,
		"a peer with a certificate is treated as one without, or the reverse");
	if (!certificate || world->failure)
		return;
	size_t ca = id_equal(&certificate->ca, &world->ca_key[1].public_key);
	expect(world, certificate->serial == about + 1, "a peer has the certificate of another host");
	expect(world, !(host->held[ca]->revoked >> about & 1), "a peer keeps the permissions of a revoked certificate");
	world->count[SECOND_CERTIFICATES] += ca == 0 && host->trusts[1] && peer->trusts[1];
}

/* ---- hosts ---- */

static struct buffer *send_message(struct world *world, enum message_kind kind, size_t from, size_t to)
{
	ASSERT(world->messages < MESSAGES_MAX);
	struct message *message = &world->message[world->messages++];
	*message = (struct message){.kind = kind, .from = from, .to = to, .connection = world->end[from][to].connection};
	return &message->payload;
}

static void hang_up(struct world *world, size_t at, size_t peer)
{
	(void)send_message(world, CLOSE, at, peer);
	world->end[at][peer] = (struct end){0};
}

static void forward_policies(struct world *world, size_t at, size_t peer)
{
	const struct host *host = &world->host[at];

	for (size_t i = 0; i < host->file.part_count; i++)
		buffer_append(send_message(world, POLICY, at, peer), access_encoded_policy(host->access, i));
}

/* What access.h asks of its owner. The write to disk completes later. */
static void react(struct world *world, size_t at)
{
	struct host *host = &world->host[at];

	check_policies(world, host);
	bool has_changed = host->access && access_generation(host->access) != host->generation;
	for (size_t peer = 0; peer < world->hosts && !world->failure; peer++) {
		struct end *end = &world->end[at][peer];

		if (end->is_proven && has_changed && access_review(host->access, &end->peer) != OK) {
			world->count[CLOSED]++;
			hang_up(world, at, peer);
		} else if (end->is_proven) {
			check_end(world, at, peer);
			if (has_changed)
				forward_policies(world, at, peer);
		}
	}
	if (has_changed)
		host->generation = access_generation(host->access);
}

static struct id binding_of(uint64_t connection, size_t speaker)
{
	uint8_t data[9] = {[8] = (uint8_t)speaker};

	bytes_put_be64(data, connection);
	return id_hash(bytes_of(data, sizeof data));
}

static void send_hello(struct world *world, enum message_kind kind, size_t from, size_t to)
{
	struct id binding = binding_of(world->end[from][to].connection, from);
	struct buffer *payload = send_message(world, kind, from, to);

	if (world->host[from].access)
		access_present(world->host[from].access, &binding, payload);
}

static void dial(struct world *world, size_t from, size_t to)
{
	if (from == to || world->end[from][to].connection != 0)
		return;
	world->end[from][to].connection = ++world->connections;
	send_hello(world, DIAL, from, to);
}

static void receive_hello(struct world *world, const struct message *message)
{
	struct host *host = &world->host[message->to];
	struct end *end = &world->end[message->to][message->from];
	struct id binding = binding_of(message->connection, message->from);
	enum error error = access_admit(host->access, &binding, buffer_bytes(&message->payload), &end->peer);

	check_policies(world, host);
	if (world->failure)
		return;
	expect(world, error == verdict(world, message->to, message->from), "a hello got the wrong answer");
	world->count[REVOKED] += error == ERROR_PEER_REVOKED;
	world->count[UNCERTIFIED] += error == ERROR_PEER_UNCERTIFIED;
	end->is_proven = error == OK;
	if (error != OK)
		hang_up(world, message->to, message->from);
	else if (message->kind == DIAL)
		send_hello(world, ACCEPT, message->to, message->from);
	else
		forward_policies(world, message->to, message->from);   /* they may have changed since our hello */
}

static void offer(struct world *world, size_t at, struct bytes policy)
{
	if (world->host[at].access)
		world->count[CONFLICTS] += access_adopt(world->host[at].access, policy) == ADOPTION_CONFLICT;
}

static void deliver(struct world *world)
{
	size_t index = draw(world, world->messages);
	struct message message = world->message[index];
	struct end *end = &world->end[message.to][message.from];

	world->message[index] = world->message[--world->messages];
	if (world->host[message.from].side == world->host[message.to].side) {
		if (message.kind == DIAL && message.connection > end->connection)
			*end = (struct end){.connection = message.connection};
		if (message.connection == end->connection && message.kind == CLOSE)
			*end = (struct end){0};
		else if (message.connection == end->connection && message.kind == POLICY)
			offer(world, message.to, buffer_bytes(&message.payload));
		else if (message.connection == end->connection)
			receive_hello(world, &message);
		react(world, message.to);
	}
	buffer_fini(&message.payload);
}

static void disconnect(struct world *world, size_t a, size_t b)
{
	world->end[a][b] = world->end[b][a] = (struct end){0};
}

static void start(struct world *world, size_t at)
{
	struct host *host = &world->host[at];
	struct buffer policies[CAS];
	struct host_file stored = {.policy = policies};

	for (size_t peer = 0; peer < world->hosts; peer++)
		disconnect(world, at, peer);
	if (host->file.part_count == 0)
		return;
	for (size_t ca = 0; ca < CAS; ca++) {
		world->count[LOST_WRITES] += host->held[ca] != host->stored[ca];
		host->held[ca] = host->stored[ca];
		if (host->stored[ca])
			policies[stored.policy_count++] = host->stored[ca]->encoded;
	}
	access_free(host->access);
	struct access_options options = {.crypto = &sim_crypto,
		.network = world->network,
		.host = &host->file,
		.stored = &stored};
	enum error error = access_new(&options, &host->access);
	ASSERT(error == OK);
	react(world, at);
}

/* ---- the administrator ---- */

static const struct signed_policy *sign(struct world *world, size_t ca, const struct access_policy *policy)
{
	struct signed_policy *record = &world->policy[world->policies];

	ASSERT(world->policies < POLICIES_MAX);
	*record = (struct signed_policy){.ca = ca,
		.version = policy->version,
		.chosen_at = policy->mode_version,
		.is_enforcing = policy->is_enforcing,
		.revoked = (policy->revoked[0] | (unsigned)policy->revoked[1] << 8) >> 1};
	access_policy_sign(policy, &(struct access_signer){&sim_crypto, &world->ca_key[ca]}, &record->encoded);
	const struct signed_policy *same = find_policy(world, buffer_bytes(&record->encoded));
	world->policies++;
	return same ? same : record;
}

static struct access_policy decode(const struct signed_policy *record)
{
	struct access_policy policy;
	enum error error = access_policy_decode(buffer_bytes(&record->encoded), &policy);

	ASSERT(error == OK);
	return policy;
}

enum change { KEEP, REVOKE, TOGGLE };

/* Merges the policies of one side of the partition, changes the result, and gives it to one host there. */
static void command(struct world *world, size_t ca, size_t contact, enum change change)
{
	struct access_policy policy = decode(world->ca_policy[ca]);
	bool side = world->host[contact].side;

	for (size_t i = 0; i < world->hosts; i++) {
		if (world->host[i].side == side && world->host[i].trusts[ca]) {
			struct access_policy fetched = decode(world->host[i].held[ca]);

			access_policy_merge(&policy, &fetched);
		}
	}
	policy.version++;
	policy.is_enforcing ^= change == TOGGLE;
	if (change == TOGGLE)
		policy.mode_version = policy.version;
	if (change == REVOKE)
		access_policy_revoke(&policy, 1 + (uint32_t)draw(world, world->hosts));
	world->ca_policy[ca] = sign(world, ca, &policy);
	for (size_t i = 0; i < world->hosts; i++)
		if (world->host[i].side == side && world->host[i].trusts[ca])
			expect(world, follows(world->ca_policy[ca], world->host[i].held[ca]),
				"a CA command undid a revocation");
	offer(world, contact, buffer_bytes(&world->ca_policy[ca]->encoded));
	react(world, contact);
}

static void issue(struct world *world, size_t at, size_t ca, struct buffer *text)
{
	struct keypair key = new_key(world);
	struct host_certificate certificate = {.network = world->network,
		.key = key.public_key,
		.serial = (uint32_t)at + 1,
		.name = "host"};
	struct buffer encoded = {0};
	enum error error = host_certificate_sign(&certificate, &(struct access_signer){&sim_crypto, &world->ca_key[ca]},
		&encoded);

	ASSERT(error == OK);
	host_file_put(text, &key, buffer_bytes(&encoded), buffer_bytes(&world->ca_policy[ca]->encoded));
	buffer_fini(&encoded);
}

/* Appends the CA's policy to a host file, and restarts the host. After a restore, it may conflict with the stored one. */
static void install_by_hand(struct world *world, size_t at, size_t ca)
{
	struct host_file *file = &world->host[at].file;

	if (!world->host[at].trusts[ca])
		return;
	file->policy = memory_grow(file->policy, &file->policy_capacity, file->policy_count + 1, sizeof *file->policy);
	file->policy[file->policy_count] = (struct buffer){0};
	buffer_append(&file->policy[file->policy_count++], buffer_bytes(&world->ca_policy[ca]->encoded));
	start(world, at);
}

/* ---- faults ---- */

static void partition(struct world *world, bool heals)
{
	for (size_t i = 0; i < world->hosts; i++)
		world->host[i].side = !heals && draw(world, 2) == 0;
	for (size_t a = 0; a < world->hosts; a++)
		for (size_t b = 0; b < a; b++)
			if (world->host[a].side != world->host[b].side)
				disconnect(world, a, b);
}

/* Someone presents the credentials that `victim` sent on another connection, and a policy signed with the wrong key. */
static void forge(struct world *world, size_t at, size_t victim)
{
	struct host *host = &world->host[at];
	struct id theirs = binding_of(++world->connections, victim), ours = binding_of(++world->connections, victim);
	struct buffer forged = {0};
	struct access_peer peer;
	size_t ca = draw(world, CAS);

	if (!host->trusts[ca] || !world->host[victim].trusts[ca])
		return;
	access_present(world->host[victim].access, &theirs, &forged);
	expect(world, access_admit(host->access, &ours, buffer_bytes(&forged), &peer) == ERROR_BAD_CERTIFICATE,
		"copied credentials were not refused");
	world->count[FORGED]++;
	struct access_policy policy = decode(host->held[ca]);
	policy.version += POLICIES_MAX;
	buffer_clear(&forged);
	access_policy_sign(&policy, &(struct access_signer){&sim_crypto, &world->ca_key[ca]}, &forged);
	forged.data[forged.size - sizeof(struct signature)] ^= 1;
	offer(world, at, buffer_bytes(&forged));
	buffer_fini(&forged);
	react(world, at);
}

static void disturb(struct world *world, size_t at, size_t ca)
{
	switch (draw(world, 10)) {
	case 0:
		partition(world, draw(world, 2) == 0);
		break;
	case 1:
		start(world, at);
		break;
	case 2:
		command(world, ca, at, REVOKE);
		break;
	case 3:
		command(world, ca, at, TOGGLE);
		break;
	case 4:
		world->count[REPLAYS]++;
		offer(world, at, buffer_bytes(&world->policy[draw(world, world->policies)].encoded));
		react(world, at);
		break;
	case 5:
		forge(world, at, draw(world, world->hosts));
		break;
	case 6:
		if (!world->restores || draw(world, 3) == 0) {
			world->ca_backup[ca] = world->ca_policy[ca];
		} else {
			world->ca_policy[ca] = world->ca_backup[ca];
			world->was_restored = true;
			world->count[RESTORES]++;
		}
		break;
	case 7:
		install_by_hand(world, at, ca);
		break;
	default:
		memcpy(world->host[at].stored, world->host[at].held, sizeof world->host[at].stored);
	}
}

/* ---- a run ---- */

static void create(struct world *world)
{
	bool has_two_cas = draw(world, 2) == 0;

	world->hosts = 3 + draw(world, HOSTS_MAX - 2);
	world->restores = draw(world, 2) == 0;
	world->network = new_key(world).public_key;
	for (size_t ca = 0; ca < CAS; ca++) {
		struct access_policy first = {.network = world->network, .version = 1, .is_enforcing = draw(world, 2) == 0};

		world->ca_key[ca] = new_key(world);
		world->ca_policy[ca] = world->ca_backup[ca] = sign(world, ca, &first);
	}
	for (size_t at = 0; at < world->hosts; at++) {
		struct host *host = &world->host[at];
		struct host_file_problem problem;
		struct buffer text = {0};

		for (size_t ca = 0; ca < CAS; ca++) {
			host->trusts[ca] = (ca == 0 || has_two_cas) && draw(world, 5) != 0;
			if (host->trusts[ca])
				issue(world, at, ca, &text);
		}
		enum error error = host_file_parse(&sim_crypto, buffer_bytes(&text), &host->file, &problem);
		ASSERT(error == OK);
		buffer_fini(&text);
	}
	for (size_t at = 0; at < world->hosts; at++)
		start(world, at);
}

static void drain(struct world *world)
{
	while (world->messages > 0 && !world->failure)
		deliver(world);
}

/* A delayed hello can leave an end open whose other end is gone. */
static bool are_connected(const struct world *world, size_t a, size_t b)
{
	const struct end *one = &world->end[a][b], *other = &world->end[b][a];

	return one->is_proven && other->is_proven && one->connection == other->connection;
}

/* After the faults, the hosts form a ring. Every pair that is still connected must then agree. */
static void settle(struct world *world)
{
	partition(world, true);
	drain(world);
	for (size_t at = 0; at < world->hosts; at++) {
		disconnect(world, at, (at + 1) % world->hosts);
		dial(world, at, (at + 1) % world->hosts);
	}
	for (size_t ca = 0; ca < CAS && world->was_restored; ca++) {
		drain(world);
		command(world, ca, 0, KEEP);
		for (size_t at = 0; at < world->hosts; at++) {
			offer(world, at, buffer_bytes(&world->ca_policy[ca]->encoded));
			react(world, at);
			expect(world, !world->host[at].trusts[ca] || world->host[at].held[ca] == world->ca_policy[ca],
				"a CA command did not end a conflict");
		}
	}
	drain(world);
	for (size_t a = 0; a < world->hosts; a++)
		for (size_t b = 0; b < a; b++)
			for (size_t ca = 0; ca < CAS && are_connected(world, a, b); ca++)
				expect(world,
					!world->host[a].trusts[ca] || !world->host[b].trusts[ca] ||
						world->host[a].held[ca] == world->host[b].held[ca],
					"connected hosts hold different policies");
}

static void destroy(struct world *world)
{
	for (size_t i = 0; i < world->messages; i++)
		buffer_fini(&world->message[i].payload);
	for (size_t i = 0; i < world->policies; i++)
		buffer_fini(&world->policy[i].encoded);
	for (size_t i = 0; i < world->hosts; i++) {
		access_free(world->host[i].access);
		host_file_fini(&world->host[i].file);
	}
	memory_free(world);
}

static const char *run_seed(uint64_t seed, bool is_verbose, uint64_t *count)
{
	struct world *world = memory_new(sizeof *world);

	world->count = count;
	rng_init(&world->rng, seed);
	create(world);
	for (size_t step = 0; step < STEPS && !world->failure; step++) {
		size_t choice = draw(world, 10), at = draw(world, world->hosts);

		if (choice < 2)
			dial(world, at, draw(world, world->hosts));
		else if (choice < 4)
			disturb(world, at, draw(world, CAS));
		else if (world->messages > 0)
			deliver(world);
	}
	if (!world->failure)
		settle(world);
	if (is_verbose)
		printf("seed %" PRIu64 ": %zu hosts, %zu policies, %" PRIu64 " connections\n", seed, world->hosts,
			world->policies, world->connections);
	const char *failure = world->failure;
	destroy(world);
	return failure;
}

static const struct seed_runner runner = {run_seed, SEEDS, counter_name, COUNTERS};

static void the_default_seeds_pass(void **state)
{
	char name[] = "access_test", *argv[] = {name, NULL};

	(void)state;
	assert_int_equal(seed_runner_main(&runner, 1, argv), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_default_seeds_pass)};

	return argc > 1 ? seed_runner_main(&runner, argc, argv) : cmocka_run_group_tests(tests, NULL, NULL);
}
