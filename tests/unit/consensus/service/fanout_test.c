/* fanout_test.c - many watchers of one group: the work of one write is bounded, and no watcher misses a change. */
#include "shop.h"

#include "consensus/service/memory_budget.h"

#define WATCHERS_MAX 1000
#define WATCHERS_FEW (FOLLOW_SLICE + 2)

/* The watchers are only links, because the mesh has no room for so many nodes. */
static struct {
	struct shop shop;
	struct groups *groups;
	struct outbox out;
	size_t count;
	uint64_t written;
	uint64_t received[WATCHERS_MAX]; /* position of the last change */
} audience;

static void request(size_t watcher, const struct client_request *asked)
{
	struct blob *message = client_wire_request(asked);

	assert_int_equal(groups_ops.receive(audience.groups, audience.shop.mesh->now, 2 * watcher + 1, message, &audience.out),
		OK);
	blob_drop(message);
}

static void open_audience(size_t count, const char *prefix)
{
	memset(&audience, 0, sizeof audience);
	audience.shop = shop_closed();
	audience.groups = audience.shop.mesh->node[MEMBER].groups;
	audience.count = count;
	for (size_t n = 0; n < count; n++) {
		struct link link = {.id = 2 * n + 1};

		groups_ops.linked(audience.groups, audience.shop.mesh->now, &link, &audience.out);
		served_accept(audience.groups->hosted.slot[0].value, number_table_get(&audience.groups->links, link.id),
			&(struct handshake){.role = BOND_CLIENT}, &audience.out);
		request(n,
			&(struct client_request){.kind = REQUEST_FOLLOW,
				.ticket = 1,
				.what = FOLLOW_CHANGES,
				.bytes = bytes_of_text(prefix)});
	}
	outbox_fini(&audience.out);
	audience.out = (struct outbox){0};
}

/* Acknowledges all messages, and returns their number. Changes must be in order, and must precede anything else. */
static size_t deliver(void)
{
	struct effect effect;
	size_t messages = 0;

	while (outbox_next(&audience.out, &effect)) {
		uint64_t *received = &audience.received[effect.link / 2];
		struct client_reply reply;

		if (effect.kind == EFFECT_CLOSE)
			assert_int_equal(*received, audience.written);
		if (effect.kind != EFFECT_SEND)
			continue;
		assert_int_equal(client_wire_decode_reply(blob_bytes(effect.payload), &reply), OK);
		if (reply.kind == REPLY_EVENT && reply.event == EVENT_CHANGE)
			assert_int_equal(reply.position, ++*received);
		else
			assert_int_equal(*received, audience.written);
		groups_ops.sent(audience.groups, effect.link, blob_size(effect.payload), &audience.out);
		blob_drop(effect.payload);
		messages++;
	}
	groups_ops.check(audience.groups);
	return messages;
}

static void settle(void)
{
	groups_turn(audience.groups, audience.shop.mesh->now, group_id(audience.shop.group), &audience.out);
}

static void write_key(const char *key)
{
	change(&audience.shop, ++audience.written, key);
	settle();
}

static size_t next_millisecond(void)
{
	groups_ops.tick(audience.groups, ++audience.shop.mesh->now, &audience.out);
	return deliver();
}

static void close_audience(void)
{
	for (size_t n = 0; n < audience.count; n++)
		assert_int_equal(audience.received[n], audience.written);
	outbox_fini(&audience.out);
	shop_free(&audience.shop);
}

static void open_with_deferred_change(void)
{
	open_audience(WATCHERS_FEW, "");
	write_key("key");
	assert_int_equal(deliver(), FOLLOW_SLICE);
}

static void a_write_waits_for_one_slice_of_1000_watchers(void **state)
{
	(void)state;
	for (int has_prefix = 0; has_prefix < 2; has_prefix++) {
		open_audience(WATCHERS_MAX, has_prefix ? "k" : "");
		write_key("key");
		write_key("key");
		assert_int_equal(deliver(), FOLLOW_SLICE);
		for (size_t turns = 0; turns < WATCHERS_MAX; turns += FOLLOW_SLICE)
			assert_in_range(next_millisecond(), 1, 2 * FOLLOW_SLICE);
		assert_int_equal(follow_deadline(audience.groups->hosted.slot[0].value), MSEC_NEVER);
		close_audience();
	}
}

static void constant_writes_starve_no_watcher(void **state)
{
	(void)state;
	open_with_deferred_change();
	for (int i = 0; i < 20; i++) {
		audience.shop.mesh->now++;
		write_key("key");
		deliver();
		for (size_t n = 0; n < audience.count; n++)
			assert_true(audience.received[n] + 1 >= audience.written);
	}
	next_millisecond();
	close_audience();
}

static void a_burst_that_fills_the_history_evicts_no_deferred_change(void **state)
{
	(void)state;
	open_with_deferred_change();
	for (int i = 0; i < 16; i++) {
		size_t size = HISTORY_BYTES_MAX / 16 - HISTORY_EVENT_COST;
		struct blob *command = blob_new(0, size);

		command->end = size;
		fake_say(audience.shop.group, &(struct group_fact){.kind = GROUP_APPLIED, .position = 2, .bytes = command});
	}
	settle();
	assert_int_equal(deliver(), WATCHERS_FEW - FOLLOW_SLICE);
	close_audience();
}

static void deferred_changes_precede_a_reply(void **state)
{
	(void)state;
	open_with_deferred_change();
	request(WATCHERS_FEW - 1, &(struct client_request){.kind = REQUEST_STATUS, .ticket = 2});
	assert_int_equal(deliver(), 2);
	next_millisecond();
	close_audience();
}

static void deferred_changes_precede_a_reset(void **state)
{
	(void)state;
	open_with_deferred_change();
	fake_say(audience.shop.group, &(struct group_fact){.kind = GROUP_RESTORED, .position = 9});
	settle();
	assert_int_equal(deliver(), WATCHERS_FEW - FOLLOW_SLICE);
	assert_int_equal(next_millisecond(), FOLLOW_SLICE);
	assert_int_equal(next_millisecond(), WATCHERS_FEW - FOLLOW_SLICE);
	close_audience();
}

static void deferred_changes_precede_a_redirect(void **state)
{
	(void)state;
	open_with_deferred_change();
	audience.shop.group->redirects = true;
	settle();
	deliver();
	close_audience();
}

static void deferred_changes_precede_a_stop(void **state)
{
	(void)state;
	open_with_deferred_change();
	groups_remove(audience.groups, audience.shop.mesh->now, group_id(audience.shop.group), &audience.out);
	deliver();
	close_audience();
}

static void stalled_watchers_share_the_buffers_and_miss_nothing(void **unused)
{
	char key[1000] = {0};
	size_t outstanding = 0;

	(void)unused;
	open_audience(100, "");
	memory_budget_set_limit(audience.groups, UINT64_C(128) << 20);
	memset(key, 'k', sizeof key - 1);
	while (audience.written < 500)
		change(&audience.shop, ++audience.written, key);
	groups_turn(audience.groups, audience.shop.mesh->now, &audience.shop.group->id, &audience.out);
	TABLE_EACH (const struct groups_link, link, &audience.groups->links)
		outstanding += link->outstanding;
	assert_in_range(outstanding, 1, memory_budget_buffers(audience.groups));
	assert_int_equal(deliver(), 100 * 500);
	outbox_fini(&audience.out);
	shop_free(&audience.shop);
}

static void watchers_share_one_copy_of_a_large_change(void **unused)
{
	static char key[100000];
	struct effect effect;

	(void)unused;
	open_audience(100, "");
	memset(key, 'k', sizeof key - 1);
	change(&audience.shop, 1, key);
	groups_turn(audience.groups, audience.shop.mesh->now, &audience.shop.group->id, &audience.out);
	assert_true(outbox_next(&audience.out, &effect));
	assert_true(effect.payload->references >= 100);
	effect_drop(&effect);
	outbox_fini(&audience.out);
	shop_free(&audience.shop);
}

static void writers_without_a_window_are_refused_before_they_fill_the_pool(void **unused)
{
	static const uint8_t command[1000000];
	struct client_request write = {.kind = REQUEST_PROPOSE, .ticket = 2, .bytes = {command, sizeof command}};

	(void)unused;
	open_audience(30, "");
	memory_budget_set_limit(audience.groups, UINT64_C(32) << 20);
	for (size_t n = 0; n < 30; n++)
		request(n, &write);
	assert_int_equal(audience.shop.group->commands, 16);
	assert_int_equal(groups_count(audience.groups).failed_requests, 14);
	write.bytes.size = 64000;
	for (size_t n = 16; n < 30; n++)
		request(n, &write);
	assert_int_equal(audience.shop.group->commands, 30);
	outbox_fini(&audience.out);
	shop_free(&audience.shop);
}

static size_t clients_after(msec span)
{
	for (msec until = audience.shop.mesh->now + span; audience.shop.mesh->now < until; audience.shop.mesh->now += 100)
		groups_ops.tick(audience.groups, audience.shop.mesh->now, &audience.out);
	return audience.groups->client_count;
}

static void clients_that_stop_reading_are_disconnected_only_if_the_pool_is_full(void **unused)
{
	static char key[1000000];

	(void)unused;
	open_audience(30, "");
	memory_budget_set_limit(audience.groups, UINT64_C(128) << 20);
	memset(key, 'k', sizeof key - 1);
	change(&audience.shop, 1, key);
	groups_turn(audience.groups, audience.shop.mesh->now, &audience.shop.group->id, &audience.out);
	assert_int_equal(clients_after(10000), 30);
	memory_budget_set_limit(audience.groups, UINT64_C(8) << 20);
	assert_int_equal(clients_after(2000), 30);
	groups_ops.sent(audience.groups, 1, 0, &audience.out);
	assert_int_equal(clients_after(2000), 5);
	assert_non_null(((struct groups_link *)number_table_get(&audience.groups->links, 1))->served);
	outbox_fini(&audience.out);
	shop_free(&audience.shop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(stalled_watchers_share_the_buffers_and_miss_nothing),
		cmocka_unit_test(watchers_share_one_copy_of_a_large_change),
		cmocka_unit_test(writers_without_a_window_are_refused_before_they_fill_the_pool),
		cmocka_unit_test(clients_that_stop_reading_are_disconnected_only_if_the_pool_is_full),
		cmocka_unit_test(a_write_waits_for_one_slice_of_1000_watchers),
		cmocka_unit_test(constant_writes_starve_no_watcher),
		cmocka_unit_test(a_burst_that_fills_the_history_evicts_no_deferred_change),
		cmocka_unit_test(deferred_changes_precede_a_reply),
		cmocka_unit_test(deferred_changes_precede_a_reset),
		cmocka_unit_test(deferred_changes_precede_a_redirect),
		cmocka_unit_test(deferred_changes_precede_a_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
