/*
 * genesis.c - see genesis.h.
 *
 * Why UNSEALED is a safe answer: a participant that gave it no longer accepts the seal from the proposer. It can still
 * learn of the lineage from a participant that has the seal, but such a participant never answers UNSEALED, so nobody
 * was released wrongly. The answer need not be on disk: it is given only when the proposer's life is over, and a seal
 * can come only over a bond of that life.
 */
#include "consensus/member/genesis.h"

#include "core/base/memory.h"
#include "consensus/lineage/lineage_id.h"
#include "core/wire/cbor.h"

#include <stdlib.h>

#define PATIENCE 2000            /* msec for all participants to answer, and until a bound one asks for news */
#define ASK_EVERY 1000
#define REPEAT_AFTER 20          /* msec until the first repetition of a proposal; each interval doubles */
#define SETTLE_MAX 3             /* delays, however often the candidates change */
#define MISSING_MAX 10           /* delays, for peers that should be there */

void genesis_init(struct genesis *genesis, const struct genesis_options *options, msec now)
{
	*genesis = (struct genesis){.options = *options, .started_at = now, .changed_at = now, .act_at = MSEC_NEVER};
	if (genesis->options.self.expect == 0)
		genesis->options.self.expect = 1;
	rng_init(&genesis->rng, options->seed);
}

void genesis_fini(struct genesis *genesis)
{
	struct genesis_output output;

	id_table_free_all(&genesis->candidates);
	id_table_fini(&genesis->unadmitted);
	while (genesis_next(genesis, &output))
		blob_drop(output.payload);
	queue_fini(&genesis->outputs);
}

/* ---- outputs ---- */

static void put_out(struct genesis *genesis, const struct genesis_output *output)
{
	*(struct genesis_output *)queue_put(&genesis->outputs, sizeof *output) = *output;
}

bool genesis_next(struct genesis *genesis, struct genesis_output *out)
{
	return queue_take(&genesis->outputs, out, sizeof *out);
}

static void say(struct genesis *genesis, const struct id *to, enum group_message_kind kind, const struct id *lineage)
{
	struct group_message message = {.kind = kind, .lineage = *lineage};

	put_out(genesis, &(struct genesis_output){.kind = GENESIS_SEND, .to = *to, .payload = group_wire_encode(&message)});
}

static bool is_self(const struct genesis *genesis, const struct genesis_participant *participant)
{
	return member_equal(&participant->member, &genesis->options.self.member);
}

/* Skips participants that refused the seal or live on as another incarnation: they would never join, or know nothing of it. */
static void say_to_all(struct genesis *genesis, enum group_message_kind kind)
{
	for (size_t i = 0; i < genesis->birth.count; i++) {
		const struct genesis_participant *participant = &genesis->birth.participant[i];

		if (!is_self(genesis, participant) && !participant->is_unsealed)
			say(genesis, &participant->member.peer, kind, &genesis->birth.lineage);
	}
}

static struct genesis_participant *participant_of(struct genesis *genesis, const struct id *peer)
{
	for (size_t i = 0; i < genesis->birth.count; i++) {
		if (id_equal(&genesis->birth.participant[i].member.peer, peer))
			return &genesis->birth.participant[i];
	}
	return NULL;
}

/* ---- the proposal: [voters, [peer, incarnation, ...], nonce] ---- */

static void encode_birth(const struct birth *birth, uint64_t nonce, struct buffer *out)
{
	struct buffer first = {0};

	configuration_encode(&birth->first, &first);
	cbor_put_array(out, 3);
	cbor_put_bytes(out, buffer_bytes(&first));
	cbor_put_array(out, 2 * birth->count);
	for (size_t i = 0; i < birth->count; i++) {
		cbor_put_id(out, &birth->participant[i].member.peer);
		cbor_put_uint(out, birth->participant[i].member.incarnation);
	}
	cbor_put_uint(out, nonce);
	buffer_fini(&first);
}

static enum error decode_birth(struct bytes encoded, struct birth *out)
{
	struct bytes first;
	struct cbor in;
	size_t count;

	cbor_init_array(&in, encoded, 3);
	first = cbor_bytes(&in);
	count = cbor_array(&in, 2 * GENESIS_PARTICIPANTS_MAX);
	if (count % 2 != 0)
		return ERROR_MALFORMED;
	out->count = count / 2;
	for (size_t i = 0; i < out->count; i++) {
		struct genesis_participant *participant = &out->participant[i];

		*participant = (struct genesis_participant){0};
		participant->member.peer = cbor_id(&in);   /* one statement each: an initialiser may read them in any order */
		participant->member.incarnation = cbor_uint(&in);
	}
	cbor_uint(&in);
	if (cbor_end(&in) != OK || configuration_decode(first, &out->first) != OK)
		return ERROR_MALFORMED;
	return configuration_is_joint(&out->first) ? ERROR_MALFORMED : OK;
}

static struct id lineage_of(const struct genesis *genesis, msec now, struct bytes proposal)
{
	msec ahead = genesis->options.wall_ahead;
	struct hash hash;
	struct id random;

	hash_init(&hash);
	hash_update(&hash, bytes_of_text("lineage"));
	hash_update(&hash, bytes_of(genesis->options.group.byte, ID_SIZE));
	hash_update(&hash, proposal);
	random = hash_final(&hash);
	random = lineage_id_at_level(&random, genesis->level);
	if (genesis->is_unrequested)
		random = lineage_id_unrequested(&random);
	return lineage_id_new(&random, ahead != 0 ? now + ahead : 0);
}

/* ---- the promise on disk: [lineage, proposer, proposal] ---- */

static void put_promise(struct genesis *genesis, struct bytes proposal)
{
	struct buffer promise = {0};

	cbor_put_array(&promise, 3);
	cbor_put_id(&promise, &genesis->birth.lineage);
	cbor_put_id(&promise, &genesis->proposer);
	cbor_put_bytes(&promise, proposal);
	put_out(genesis, &(struct genesis_output){.kind = GENESIS_PROMISE, .payload = blob_from_buffer(&promise)});
}

void genesis_promised(struct genesis *genesis, msec now)
{
	if (genesis->state != GENESIS_BOUND || genesis->is_written)
		return;
	genesis->is_written = true;
	genesis->act_at = now + PATIENCE;
	say(genesis, &genesis->proposer, MESSAGE_BIRTH_READY, &genesis->birth.lineage);
}

enum error genesis_restore(struct genesis *genesis, msec now, struct bytes promise)
{
	struct birth birth = {0};
	struct bytes proposal;
	struct id proposer;
	struct cbor in;

	cbor_init_array(&in, promise, 3);
	birth.lineage = cbor_id(&in);
	proposer = cbor_id(&in);
	proposal = cbor_bytes(&in);
	if (cbor_end(&in) != OK || decode_birth(proposal, &birth) != OK)
		return ERROR_MALFORMED;
	genesis->birth = birth;
	genesis->proposer = proposer;
	genesis->state = GENESIS_BOUND;
	genesis->is_written = true;
	genesis->act_at = now;
	return OK;
}

/* ---- who takes part ---- */

static bool is_eligible(const struct candidate *candidate)
{
	return candidate->preference != PREFER_OBSERVER && !candidate->join_only;
}

struct ranked {
	const struct candidate *candidate;
	struct id hash;
};

static struct id rank_hash(const struct genesis *genesis, const struct member *member)
{
	struct buffer text = {0};
	struct id hash;

	cbor_put_id(&text, &member->peer);
	cbor_put_uint(&text, member->incarnation);
	hash = id_derive(&genesis->options.group, buffer_bytes(&text));
	buffer_fini(&text);
	return hash;
}

static int ranked_compare(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;

	if (a->candidate->preference != b->candidate->preference)
		return a->candidate->preference < b->candidate->preference ? -1 : 1;
	if (a->candidate->durable != b->candidate->durable)
		return a->candidate->durable ? -1 : 1;
	return id_compare(&a->hash, &b->hash);
}

/*
 * The eligible candidates and ourselves, best first, at most GENESIS_PARTICIPANTS_MAX. Returns how many; *expect: the
 * largest that any of them expects.
 */
static size_t rank(const struct genesis *genesis, struct ranked *out, uint8_t *expect)
{
	size_t count = 0;

	*expect = 1;
	for (size_t i = 0; i <= genesis->candidates.count; i++) {
		const struct candidate *candidate = i < genesis->candidates.count ? genesis->candidates.slot[i].value
			: &genesis->options.self;

		if (!is_eligible(candidate) || (count == GENESIS_PARTICIPANTS_MAX - 1 && i < genesis->candidates.count))
			continue;
		out[count++] = (struct ranked){candidate, rank_hash(genesis, &candidate->member)};
		if (candidate->expect > *expect)
			*expect = candidate->expect;
	}
	qsort(out, count, sizeof *out, ranked_compare);
	return count;
}

static size_t own_rank(const struct genesis *genesis, const struct ranked *ranked, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (ranked[i].candidate == &genesis->options.self)
			return i;
	}
	return count;
}

/* The largest odd number of voters that the cap and the candidates allow; two if two copies are wanted. */
static size_t voters_wanted(const struct genesis *genesis, size_t count)
{
	size_t cap = genesis->options.voters_cap;
	size_t most = count < cap ? count : cap;

	if (most == 2 && genesis->options.copies_min >= 2)
		return 2;
	return most - (most % 2 == 0);
}

static int member_order(const void *left, const void *right)
{
	return member_compare(left, right);
}

/* The proposer has to be a voter. */
static void put_self_among(const struct genesis *genesis, struct ranked *ranked, size_t count, size_t voters)
{
	size_t place = own_rank(genesis, ranked, count);
	struct ranked self = ranked[place];

	if (place < voters)
		return;
	ranked[place] = ranked[voters - 1];
	ranked[voters - 1] = self;
}

static void choose(const struct genesis *genesis, struct ranked *ranked, size_t count, struct birth *out)
{
	struct voters *voters = &out->first.incoming;
	uint8_t expect = 1;

	*out = (struct birth){0};
	voters->count = (uint8_t)voters_wanted(genesis, count);
	put_self_among(genesis, ranked, count, voters->count);
	for (size_t i = 0; i < count; i++) {
		if (ranked[i].candidate->expect > expect)
			expect = ranked[i].candidate->expect;
	}
	for (size_t i = 0; i < count && (i < voters->count || i < expect); i++) {
		struct member member = ranked[i].candidate->member;

		if (i < voters->count)
			voters->member[i] = member;
		out->participant[out->count++].member = member;
	}
	qsort(voters->member, voters->count, sizeof *voters->member, member_order);
}

/* ---- proposing, sealing, giving up ---- */

static void refuse_for_ever(struct genesis *genesis, const struct id *lineage)
{
	genesis->refused[genesis->refused_next++ % GENESIS_REFUSED_MAX] = *lineage;
}

static bool was_refused(const struct genesis *genesis, const struct id *lineage)
{
	for (size_t i = 0; i < GENESIS_REFUSED_MAX; i++) {
		if (id_equal(&genesis->refused[i], lineage))
			return true;
	}
	return false;
}

/* Gives up this beginning, and waits again for a random time, so that the members do not collide once more. */
static void go_back(struct genesis *genesis, msec now)
{
	refuse_for_ever(genesis, &genesis->birth.lineage);
	if (genesis->state == GENESIS_BOUND)
		put_out(genesis, &(struct genesis_output){.kind = GENESIS_PROMISE});
	genesis->state = GENESIS_WAITING;
	genesis->birth.count = 0;
	genesis->act_at = MSEC_NEVER;
	genesis->not_before = now + (msec)rng_below(&genesis->rng, (uint64_t)genesis->options.delay + 1);
}

static void abandon(struct genesis *genesis, msec now)
{
	say_to_all(genesis, MESSAGE_BIRTH_ABANDONED);
	go_back(genesis, now);
}

static void begin(struct genesis *genesis)
{
	put_out(genesis, &(struct genesis_output){.kind = GENESIS_BEGIN, .lineage = genesis->birth.lineage,
		.first = genesis->birth.first});
	genesis->state = GENESIS_OVER;
	genesis->act_at = MSEC_NEVER;
}

static void seal_if_ready(struct genesis *genesis)
{
	for (size_t i = 0; i < genesis->birth.count; i++) {
		if (!genesis->birth.participant[i].is_ready)
			return;
	}
	genesis->seals = true;
	begin(genesis);
}

void genesis_durable(struct genesis *genesis)
{
	if (genesis->seals)
		say_to_all(genesis, MESSAGE_BIRTH_SEALED);
	genesis->seals = false;
}

/* A proposal is dropped if it arrives before the participant has finished its side of the bond, so it is repeated. */
static void send_birth(struct genesis *genesis, msec now)
{
	struct buffer proposal = {0};
	msec waited = now - (genesis->act_at - PATIENCE);

	encode_birth(&genesis->birth, genesis->nonce, &proposal);
	struct group_message message = {.kind = MESSAGE_BIRTH, .lineage = genesis->birth.lineage,
		.bytes = buffer_bytes(&proposal)};
	for (size_t i = 0; i < genesis->birth.count; i++) {
		const struct genesis_participant *participant = &genesis->birth.participant[i];

		if (!participant->is_ready)
			put_out(genesis, &(struct genesis_output){.kind = GENESIS_SEND, .to = participant->member.peer,
				.payload = group_wire_encode(&message)});
	}
	buffer_fini(&proposal);
	genesis->repeat_at = now + waited + REPEAT_AFTER;
}

static void propose(struct genesis *genesis, msec now, struct ranked *ranked, size_t count)
{
	struct buffer proposal = {0};

	choose(genesis, ranked, count, &genesis->birth);
	genesis->nonce = rng_next(&genesis->rng);
	encode_birth(&genesis->birth, genesis->nonce, &proposal);
	genesis->birth.lineage = lineage_of(genesis, now, buffer_bytes(&proposal));
	buffer_fini(&proposal);
	for (size_t i = 0; i < genesis->birth.count; i++)
		genesis->birth.participant[i].is_ready = is_self(genesis, &genesis->birth.participant[i]);
	genesis->state = GENESIS_PROPOSING;
	genesis->act_at = now + PATIENCE;
	send_birth(genesis, now);
	seal_if_ready(genesis);
}

/* When the candidates count as settled. */
static msec settled_at(const struct genesis *genesis)
{
	msec delay = genesis->options.delay;
	msec at = msec_min(genesis->changed_at + delay, genesis->started_at + SETTLE_MAX * delay);

	if (genesis->missing > 0)
		at = genesis->started_at + MISSING_MAX * delay;
	if (genesis->options.is_exact)
		at = genesis->changed_at;
	return at > genesis->not_before ? at : genesis->not_before;
}

/* Peers that we refuse, or that may be refusing us, could have a history. The expected members must outnumber them. */
static bool is_outnumbered(const struct genesis *genesis, uint8_t expect)
{
	return genesis->is_protected && genesis->missing + genesis->unadmitted.count >= expect;
}

size_t genesis_obstacles(const struct genesis *genesis, msec now)
{
	__attribute__((uninitialized)) struct ranked ranked[GENESIS_PARTICIPANTS_MAX];
	uint8_t expect;

	if (genesis->state != GENESIS_WAITING || !is_eligible(&genesis->options.self))
		return 0;
	(void)rank(genesis, ranked, &expect);
	if (!is_outnumbered(genesis, expect) || now < settled_at(genesis))
		return 0;
	return genesis->missing + genesis->unadmitted.count;
}

bool genesis_is_vetoed(const struct genesis *genesis)
{
	for (size_t i = 0; genesis->state == GENESIS_WAITING && i < genesis->candidates.count; i++)
		if (((const struct candidate *)genesis->candidates.slot[i].value)->expect == GENESIS_EXPECT_VETO)
			return true;
	return false;
}

/* When we propose unless something changes. Every rank below the best waits one delay longer. */
static msec propose_at(const struct genesis *genesis, struct ranked *ranked, size_t *count)
{
	uint8_t expect;
	size_t place;

	*count = rank(genesis, ranked, &expect);
	place = own_rank(genesis, ranked, *count);
	if (place == *count || *count < expect || genesis->is_barred)
		return MSEC_NEVER;
	if (is_outnumbered(genesis, expect) || genesis_is_vetoed(genesis))
		return MSEC_NEVER;
	return settled_at(genesis) + (msec)place * genesis->options.delay;
}

/* G4: a bound member is released when nobody else can hold the seal. */
static void release_if_dead(struct genesis *genesis, msec now)
{
	for (size_t i = 0; i < genesis->birth.count; i++) {
		const struct genesis_participant *participant = &genesis->birth.participant[i];

		if (!is_self(genesis, participant) && !participant->is_unsealed)
			return;
	}
	go_back(genesis, now);
}

void genesis_tick(struct genesis *genesis, msec now)
{
	__attribute__((uninitialized)) struct ranked ranked[GENESIS_PARTICIPANTS_MAX];
	size_t count;

	if (genesis->state == GENESIS_WAITING && now >= propose_at(genesis, ranked, &count)) {
		propose(genesis, now, ranked, count);
	} else if (genesis->state == GENESIS_PROPOSING && now >= genesis->act_at) {
		abandon(genesis, now);
	} else if (genesis->state == GENESIS_PROPOSING && now >= genesis->repeat_at) {
		send_birth(genesis, now);
	} else if (genesis->state == GENESIS_BOUND && now >= genesis->act_at) {
		say_to_all(genesis, MESSAGE_BIRTH_ASK);
		genesis->act_at = now + ASK_EVERY;
	}
}

msec genesis_deadline(const struct genesis *genesis)
{
	__attribute__((uninitialized)) struct ranked ranked[GENESIS_PARTICIPANTS_MAX];
	size_t count;

	if (genesis->state == GENESIS_PROPOSING)
		return msec_min(genesis->act_at, genesis->repeat_at);
	return genesis->state == GENESIS_WAITING ? propose_at(genesis, ranked, &count) : genesis->act_at;
}

void genesis_set_barred(struct genesis *genesis, msec now, bool is_barred)
{
	if (genesis->is_barred && !is_barred)
		genesis->started_at = genesis->changed_at = now;
	genesis->is_barred = is_barred;
}

/* ---- the other members ---- */

static bool is_the_same(const struct candidate *a, const struct candidate *b)
{
	return member_equal(&a->member, &b->member) && a->preference == b->preference && a->durable == b->durable
		&& a->join_only == b->join_only && a->expect == b->expect;
}

static void forget_candidate(struct genesis *genesis, msec now, const struct id *peer)
{
	struct candidate *known = id_table_remove(&genesis->candidates, peer);

	if (known == NULL)
		return;
	genesis->changed_at = now;
	memory_free(known);
}

static void note_candidate(struct genesis *genesis, msec now, const struct candidate *peer)
{
	struct candidate *known = id_table_get(&genesis->candidates, &peer->member.peer);

	if (known != NULL && is_the_same(known, peer))
		return;
	if (known == NULL) {
		known = memory_new(sizeof *known);
		id_table_put(&genesis->candidates, &peer->member.peer, known);
	}
	*known = *peer;
	genesis->changed_at = now;
}

/* A participant is connected, or connected again: perhaps as another incarnation, perhaps with the seal. */
static void note_participant(struct genesis *genesis, msec now, const struct member *member, const struct id *lineage)
{
	struct genesis_participant *participant = participant_of(genesis, &member->peer);

	if (participant == NULL)
		return;
	if (member_equal(&participant->member, member)) {
		if (genesis->state == GENESIS_BOUND && id_equal(lineage, &genesis->birth.lineage))
			begin(genesis);
		return;
	}
	participant->is_unsealed = true;
	if (genesis->state == GENESIS_PROPOSING)
		abandon(genesis, now);
	else
		release_if_dead(genesis, now);
}

void genesis_peer(struct genesis *genesis, msec now, const struct candidate *peer, const struct id *lineage)
{
	if (id_is_zero(lineage))
		note_candidate(genesis, now, peer);
	else
		forget_candidate(genesis, now, &peer->member.peer);
	if (genesis->state == GENESIS_PROPOSING || genesis->state == GENESIS_BOUND)
		note_participant(genesis, now, &peer->member, lineage);
}

void genesis_peer_gone(struct genesis *genesis, msec now, const struct id *peer)
{
	forget_candidate(genesis, now, peer);
}

void genesis_missing(struct genesis *genesis, msec now, size_t missing)
{
	if (genesis->missing != missing)
		genesis->changed_at = now;
	genesis->missing = missing;
}

void genesis_declare_dead(struct genesis *genesis, msec now, const struct id *peer)
{
	struct member nobody = {.peer = *peer};
	struct id none = {{0}};

	if (genesis->state == GENESIS_PROPOSING || genesis->state == GENESIS_BOUND)
		note_participant(genesis, now, &nobody, &none);
}

/* ---- messages ---- */

static void receive_birth(struct genesis *genesis, msec now, const struct id *peer, const struct group_message *message)
{
	struct birth birth;
	bool is_bound_already = genesis->state == GENESIS_BOUND && id_equal(&genesis->birth.lineage, &message->lineage);
	/* If two members propose at the same time, the one with the greater id gives way. */
	bool gives_way = genesis->state == GENESIS_PROPOSING && id_compare(peer, &genesis->options.self.member.peer) < 0;
	bool is_free = genesis->state == GENESIS_WAITING || gives_way;

	if (is_bound_already) {
		if (genesis->is_written)
			say(genesis, peer, MESSAGE_BIRTH_READY, &message->lineage);
		return;
	}
	if (!is_free || was_refused(genesis, &message->lineage) || decode_birth(message->bytes, &birth) != OK) {
		say(genesis, peer, MESSAGE_BIRTH_REFUSED, &message->lineage);
		return;
	}
	if (gives_way)
		abandon(genesis, now);
	birth.lineage = message->lineage;
	genesis->birth = birth;
	if (participant_of(genesis, &genesis->options.self.member.peer) == NULL || participant_of(genesis, peer) == NULL
		|| !is_self(genesis, participant_of(genesis, &genesis->options.self.member.peer))) {
		genesis->birth.count = 0;
		say(genesis, peer, MESSAGE_BIRTH_REFUSED, &message->lineage);
		return;
	}
	genesis->state = GENESIS_BOUND;
	genesis->proposer = *peer;
	genesis->promised = genesis->is_written = false;
	genesis->act_at = now + PATIENCE;
	put_promise(genesis, message->bytes);
}

static void receive_ready(struct genesis *genesis, const struct id *peer)
{
	const struct candidate *candidate = id_table_get(&genesis->candidates, peer);
	struct genesis_participant *participant = participant_of(genesis, peer);

	/* The peer's present incarnation counts, not the one that it had when we chose it. */
	if (participant == NULL || candidate == NULL || !member_equal(&candidate->member, &participant->member))
		return;
	participant->is_ready = true;
	seal_if_ready(genesis);
}

static bool proposer_is_dead(struct genesis *genesis)
{
	const struct genesis_participant *participant = participant_of(genesis, &genesis->proposer);

	return participant == NULL || participant->is_unsealed;
}

/* A bound member asks what became of a lineage. */
static void receive_ask(struct genesis *genesis, msec now, const struct id *peer, const struct id *lineage)
{
	bool is_current = genesis->birth.count > 0 && id_equal(&genesis->birth.lineage, lineage);

	if (genesis->state == GENESIS_OVER && is_current)
		return;   /* our hello says that we have it */
	if (genesis->state == GENESIS_PROPOSING && is_current) {
		abandon(genesis, now);
	} else if (genesis->state == GENESIS_BOUND && is_current) {
		if (!proposer_is_dead(genesis))
			return;
		genesis->promised = true;
	} else if (!was_refused(genesis, lineage)) {
		refuse_for_ever(genesis, lineage);
	}
	say(genesis, peer, MESSAGE_BIRTH_UNSEALED, lineage);
}

static void receive_unsealed(struct genesis *genesis, msec now, const struct id *peer)
{
	struct genesis_participant *participant = participant_of(genesis, peer);

	/* If the proposer is dead, whoever lives on in its place cannot say whether it sealed. */
	if (participant == NULL || participant->is_unsealed)
		return;
	participant->is_unsealed = true;
	if (id_equal(peer, &genesis->proposer))
		go_back(genesis, now);   /* nobody else could have sealed it */
	else
		release_if_dead(genesis, now);
}

void genesis_receive(struct genesis *genesis, msec now, const struct id *peer, const struct group_message *message)
{
	bool is_ours = genesis->birth.count > 0 && id_equal(&genesis->birth.lineage, &message->lineage);
	bool is_bound = genesis->state == GENESIS_BOUND && is_ours;
	bool is_proposed = genesis->state == GENESIS_PROPOSING && is_ours;

	if (message->kind == MESSAGE_BIRTH)
		receive_birth(genesis, now, peer, message);
	else if (message->kind == MESSAGE_BIRTH_ASK)
		receive_ask(genesis, now, peer, &message->lineage);
	else if (message->kind == MESSAGE_BIRTH_READY && is_proposed)
		receive_ready(genesis, peer);
	else if (message->kind == MESSAGE_BIRTH_REFUSED && is_proposed && participant_of(genesis, peer) != NULL)
		abandon(genesis, now);
	else if (message->kind == MESSAGE_BIRTH_SEALED && is_bound && id_equal(peer, &genesis->proposer) && !genesis->promised)
		begin(genesis);
	else if (message->kind == MESSAGE_BIRTH_ABANDONED && is_bound && id_equal(peer, &genesis->proposer))
		go_back(genesis, now);
	else if (message->kind == MESSAGE_BIRTH_UNSEALED && is_bound)
		receive_unsealed(genesis, now, peer);
}

bool genesis_is_free(const struct genesis *genesis, const struct id *lineage)
{
	return genesis->state != GENESIS_BOUND && !was_refused(genesis, lineage);
}

void genesis_over(struct genesis *genesis)
{
	if (genesis->state == GENESIS_PROPOSING)
		abandon(genesis, 0);
	genesis->state = GENESIS_OVER;
	genesis->act_at = MSEC_NEVER;
}
