/* stage_wire.c - see stage_wire.h. */
#include "streams/ledger/stage_wire.h"

#include "core/base/text.h"
#include "mesh/discovery/card.h"
#include "streams/ledger/checkpoint.h"

#define REPORT_KIND 48 /* it differs from the kinds of group_operation.h and stream_lease.h */
#define REPORT_FIELDS 24
#define ANSWER_FIELDS 12
#define START_MAX (UINT64_C(1) << 60) /* an offset, or msec */

bool stage_report_is(struct bytes body)
{
	struct cbor in;

	return cbor_init_list(&in, body, REPORT_FIELDS) > 0 && cbor_uint(&in) == REPORT_KIND;
}

bool stage_target_is_valid(struct bytes target)
{
	return target.size > 0 && target.size <= STAGE_TARGET_MAX && text_is_printable(target);
}

void stage_report_encode(const struct stage_report *report, struct buffer *out)
{
	const struct stream_claim *claim = &report->claim;

	cbor_put_array(out, REPORT_FIELDS);
	cbor_put_uint(out, REPORT_KIND);
	cbor_put_id(out, &claim->group);
	cbor_put_uint(out, claim->holder);
	cbor_put_text(out, claim->label);
	cbor_put_uint(out, claim->start);
	cbor_put_uint(out, claim->start_value);
	cbor_put_bytes(out, claim->criteria);
	group_mode_put(out, &claim->mode);
	group_mode_put_backoff(out, claim->mode.retry.backoff);
	cbor_put_bytes(out, report->target);
	cbor_put_uint(out, report->revision);
	cbor_put_uint(out, report->mark.run);
	cbor_put_uint(out, report->mark.offset);
	cbor_put_uint(out, report->activity);
	cbor_put_uint(out, report->failed_offset);
	stream_failure_put(out, &report->failure);
	cbor_put_uint(out, report->checked_in);
	cbor_put_uint(out, report->run);
	cbor_put_uint(out, report->network);
	cbor_put_bytes(out, report->target_runs);
	cbor_put_uint(out, report->mark_first_run);
}

enum error stage_report_decode(struct bytes encoded, struct stage_report *out)
{
	struct stage_report read = {.revision = 0};
	struct stream_claim *claim = &read.claim;
	struct cbor in;

	cbor_init_array(&in, encoded, REPORT_FIELDS);
	uint64_t kind = cbor_uint(&in);

	claim->group = cbor_id(&in);
	claim->holder = cbor_uint(&in);
	claim->label = cbor_text(&in);
	claim->start = (enum claim_start)cbor_uint_up_to(&in, CLAIM_FROM_DATE);
	claim->start_value = cbor_uint_up_to(&in, START_MAX);
	claim->criteria = cbor_bytes(&in);
	claim->mode = group_mode_get(&in);
	claim->mode.retry.backoff = group_mode_get_backoff(&in);
	read.target = cbor_bytes(&in);
	read.revision = cbor_uint(&in);
	read.mark.run = cbor_uint(&in);
	read.mark.offset = cbor_uint_up_to(&in, INT64_MAX);
	read.activity = (enum stage_activity)cbor_uint_up_to(&in, STAGE_LEAVES);
	read.failed_offset = cbor_uint(&in);
	read.failure = stream_failure_get(&in);
	read.checked_in = cbor_uint(&in);
	read.run = cbor_uint(&in);
	read.network = cbor_uint(&in);
	read.target_runs = cbor_bytes(&in);
	read.mark_first_run = cbor_uint(&in);
	if (cbor_end(&in) != OK || kind != REPORT_KIND || claim->holder == 0 || !card_is_name(claim->label) ||
		!checkpoint_is_filter(claim->criteria) || !stage_target_is_valid(read.target))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

void stage_answer_encode(const struct stage_answer *answer, struct buffer *out)
{
	const uint64_t number[] = {answer->verdict, answer->revision, answer->run, answer->offset, answer->attempts,
		(uint64_t)answer->wait, answer->first, answer->next, answer->tenure, answer->first_run};

	cbor_put_array(out, ANSWER_FIELDS);
	for (size_t i = 0; i < sizeof number / sizeof number[0]; i++)
		cbor_put_uint(out, number[i]);
	cbor_put_bytes(out, answer->criteria);
	cbor_put_bytes(out, answer->target);
}

enum error stage_answer_decode(struct bytes encoded, struct stage_answer *out)
{
	struct stage_answer read;
	struct cbor in;

	cbor_init_array(&in, encoded, ANSWER_FIELDS);
	read.verdict = (enum stage_verdict)cbor_uint_up_to(&in, STAGE_MALFORMED);
	read.revision = cbor_uint(&in);
	read.run = cbor_uint(&in);
	read.offset = cbor_uint_up_to(&in, INT64_MAX);
	read.attempts = cbor_uint(&in);
	read.wait = (msec)cbor_uint_up_to(&in, RETRY_DELAY_MAX);
	read.first = cbor_uint_up_to(&in, INT64_MAX);
	read.next = cbor_uint_up_to(&in, INT64_MAX);
	read.tenure = cbor_uint(&in);
	read.first_run = cbor_uint(&in);
	read.criteria = cbor_bytes(&in);
	read.target = cbor_bytes(&in);
	if (cbor_end(&in) != OK || !checkpoint_is_filter(read.criteria) ||
		(read.target.size > 0 && !stage_target_is_valid(read.target)))
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}
