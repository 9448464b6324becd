/* The text of a lease, the limits of requests, and what a caller concludes from an answer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "streams/ledger/stream_lease.h"

static const uint8_t one_lease[STREAM_LEASE_SIZE];

static enum error round_trip(const struct stream_lease_request *request)
{
	struct buffer encoded = {0};
	struct stream_lease_request read;

	stream_lease_request_encode(request, &encoded);
	enum error error = stream_lease_request_decode(buffer_bytes(&encoded), &read);

	buffer_fini(&encoded);
	return error;
}

static void a_lease_has_its_ttl_in_its_text(void **state)
{
	struct stream_lease lease = {1, 2, 3, stream_holder_new(UINT64_MAX, STREAM_LEASE_TTL_MAX)}, read;
	char text[ID_TEXT_SIZE];

	(void)state;
	stream_lease_format(&lease, text);
	assert_true(stream_lease_parse(text, &read));
	assert_memory_equal(&read, &lease, sizeof lease);
	assert_int_equal(stream_holder_ttl(read.holder), STREAM_LEASE_TTL_MAX);
	assert_false(stream_lease_parse(text + 1, &read));
	lease.holder++;
	stream_lease_format(&lease, text);
	assert_false(stream_lease_parse(text, &read));
}

static void a_claim_beyond_its_limits_is_malformed(void **state)
{
	const struct stream_claim valid = {.holder = STREAM_LEASE_TTL_MIN,
		.count = STREAM_LEASES_MAX,
		.wait = STREAM_CLAIM_WAIT_MAX,
		.label = bytes_of_text("g")};
	struct stream_claim bad[] = {valid, valid, valid, valid, valid, valid, valid, valid, valid};

	(void)state;
	assert_int_equal(round_trip(&(struct stream_lease_request){STREAM_LEASE_CLAIM, .claim = valid}), OK);
	bad[0].holder--;
	bad[1].count++;
	bad[2].count = 0;
	bad[3].wait++;
	bad[4].replaced = valid.holder;
	bad[5].label = bytes_of_text("");
	bad[6].criteria = bytes_of_text("x");
	bad[7].host = bytes_of_text("a\nb");
	bad[8].host = bytes_of_text("a-host-with-65-bytes-67890123456789012345678901234567890123456789");
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		assert_int_equal(round_trip(&(struct stream_lease_request){STREAM_LEASE_CLAIM, .claim = bad[i]}),
			ERROR_MALFORMED);
}

static void an_answer_must_fit_its_request(void **state)
{
	const struct stream_lease_request ack = {STREAM_LEASE_ACK, .leases = bytes_of(one_lease, sizeof one_lease)};
	struct stream_lease_answer read;

	(void)state;
	for (size_t count = 0; count < 3; count++) {
		struct buffer encoded = {0};

		stream_lease_answer_encode(&(struct stream_lease_answer){.count = count, .items = bytes_of(one_lease, count)},
			&encoded);
		assert_int_equal(stream_lease_answer_decode(buffer_bytes(&encoded), &ack, &read),
			count == 1 ? OK : ERROR_MALFORMED);
		buffer_fini(&encoded);
	}
}

/* Returns the outcome, or -1 if it is unknown. */
static int result_of(enum stream_lease_kind kind, uint8_t item, bool was_resent)
{
	enum stream_lease_outcome outcome;
	bool is_known = stream_lease_result(&(struct stream_lease_request){.kind = kind},
		&(struct stream_lease_answer){.count = 1, .items = bytes_of(&item, 1)}, 0, was_resent, &outcome);

	return is_known ? (int)outcome : -1;
}

static void an_earlier_copy_may_have_ended_the_lease(void **state)
{
	(void)state;
	assert_int_equal(result_of(STREAM_LEASE_ACK, STREAM_LEASE_FINISHED, false), STREAM_LEASE_LOST);
	assert_int_equal(result_of(STREAM_LEASE_ACK, STREAM_LEASE_FINISHED, true), STREAM_LEASE_APPLIED);
	assert_int_equal(result_of(STREAM_LEASE_ACK, STREAM_LEASE_LOST, true), STREAM_LEASE_LOST);
	assert_int_equal(result_of(STREAM_LEASE_RENEW, STREAM_LEASE_LOST, true), STREAM_LEASE_LOST);
	assert_int_equal(result_of(STREAM_LEASE_FAIL, STREAM_LEASE_LOST, false), STREAM_LEASE_LOST);
	assert_int_equal(result_of(STREAM_LEASE_FAIL, STREAM_LEASE_LOST, true), -1);
	assert_int_equal(result_of(STREAM_LEASE_RELEASE, STREAM_LEASE_APPLIED, true), STREAM_LEASE_APPLIED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lease_has_its_ttl_in_its_text),
		cmocka_unit_test(a_claim_beyond_its_limits_is_malformed),
		cmocka_unit_test(an_answer_must_fit_its_request),
		cmocka_unit_test(an_earlier_copy_may_have_ended_the_lease),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
