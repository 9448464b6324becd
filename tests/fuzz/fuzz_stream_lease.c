/* fuzz_stream_lease.c - a request about leases, the report of a stage, their answers, and the text of a lease. */
#include <strings.h>

#include "streams/ledger/stage_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode_request(struct bytes input)
{
	struct stream_lease_request request;
	struct buffer encoded = {0};

	if (stream_lease_request_decode(input, &request) != OK)
		return;
	for (size_t n = 0; n < request.leases.size / STREAM_LEASE_SIZE; n++)
		(void)stream_lease_at(request.leases, n);
	stream_lease_request_encode(&request, &encoded);
	ASSERT(bytes_equal(buffer_bytes(&encoded), input));
	buffer_fini(&encoded);
}

static void decode_answer(struct bytes input, enum stream_lease_kind kind)
{
	static const uint8_t leases[2 * STREAM_LEASE_SIZE];
	const struct stream_lease_request request = {kind, .claim.count = 3, .leases = bytes_of(leases, sizeof leases)};
	struct stream_lease_answer answer;
	struct buffer encoded = {0};

	if (stream_lease_answer_decode(input, &request, &answer) != OK)
		return;
	stream_lease_answer_encode(&answer, &encoded);
	ASSERT(bytes_equal(buffer_bytes(&encoded), input));
	buffer_fini(&encoded);
}

static void decode_stage(struct bytes input)
{
	struct stage_report report;
	struct stage_answer answer;
	struct buffer encoded = {0};

	if (stage_report_is(input) && stage_report_decode(input, &report) == OK)
		stage_report_encode(&report, &encoded);
	else if (stage_answer_decode(input, &answer) == OK)
		stage_answer_encode(&answer, &encoded);
	ASSERT(encoded.size == 0 || bytes_equal(buffer_bytes(&encoded), input));
	buffer_fini(&encoded);
}

static void parse_text(struct bytes input)
{
	char text[ID_TEXT_SIZE + 1] = "", again[ID_TEXT_SIZE];
	struct stream_lease lease;

	if (input.size == 0 || input.size >= sizeof text)
		return;
	memcpy(text, input.data, input.size);
	if (!stream_lease_parse(text, &lease))
		return;
	stream_lease_format(&lease, again);
	ASSERT(strcasecmp(text, again) == 0 && stream_holder_ttl(lease.holder) >= STREAM_LEASE_TTL_MIN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	decode_request(bytes_of(data, size));
	decode_answer(bytes_of(data, size), STREAM_LEASE_CLAIM);
	decode_answer(bytes_of(data, size), STREAM_LEASE_ACK);
	decode_stage(bytes_of(data, size));
	parse_text(bytes_of(data, size));
	return 0;
}
