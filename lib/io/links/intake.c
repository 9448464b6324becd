/*
 * intake.c - see intake.h.
 */
#include "io/links/intake.h"

#include "core/base/memory_shares.h"

static void release(struct intake_turn *turn)
{
	memory_claim_set(&turn->claim, 0);
	list_remove(&turn->in_holding);
	turn->unanswered = 0;
}

static void stop_waiting(struct intake_turn *turn)
{
	memory_claim_cancel(&turn->claim);
	list_remove(&turn->in_waiting);
}

static void renew(struct intake_turn *turn, msec now, size_t progress)
{
	turn->progress = progress;
	turn->expires = now + INTAKE_STALL_MAX;
	list_remove(&turn->in_holding);
	list_append(&turn->intake->holding, &turn->in_holding);
}

void intake_init(struct client_intake *intake, struct memory_account *account)
{
	*intake = (struct client_intake){.account = account};
	list_init(&intake->waiting);
	list_init(&intake->holding);
}

static bool remind_waiting(struct client_intake *intake, msec now)
{
	if (now < intake_deadline(intake))
		return false;
	intake->remind_at = now + INTAKE_REMIND_EVERY;
	LIST_EACH_OF (const struct intake_turn, turn, in_waiting, &intake->waiting)
		if (intake->remind != NULL)
			intake->remind(intake->self, turn->id);
	return intake->remind != NULL;
}

msec intake_deadline(const struct client_intake *intake)
{
	return list_is_empty(&intake->waiting) ? MSEC_NEVER : intake->remind_at;
}

bool intake_run(struct client_intake *intake, msec now)
{
	bool has_resumed = false;

	LIST_EACH_OF_SAFE (struct intake_turn, turn, in_holding, &intake->holding) {
		if (now < turn->expires)
			break;
		release(turn);
	}
	LIST_EACH_OF_SAFE (struct intake_turn, turn, in_waiting, &intake->waiting) {
		if (!memory_claim_is_due(&turn->claim))
			break;
		turn->resume(turn->link);
		has_resumed = true;
	}
	return remind_waiting(intake, now) || has_resumed;
}

void intake_turn_init(struct intake_turn *turn, struct client_intake *intake, void (*resume)(void *link), void *link)
{
	*turn = (struct intake_turn){.intake = intake, .resume = resume, .link = link};
	list_init(&turn->in_waiting);
	list_init(&turn->in_holding);
	memory_claim_init(&turn->claim, intake != NULL ? intake->account : NULL, CLAIM_REQUESTS, NULL);
}

void intake_turn_fini(struct intake_turn *turn)
{
	if (turn->intake == NULL)
		return;
	stop_waiting(turn);
	release(turn);
	memory_claim_fini(&turn->claim);
	turn->intake = NULL;
}

static void start_waiting(struct intake_turn *turn, struct frame_reader *reader)
{
	struct blob *body = reader->body;

	if (!list_is_linked(&turn->in_waiting))
		list_append(&turn->intake->waiting, &turn->in_waiting);
	if (body->capacity > blob_size(body)) {
		reader->body = blob_copy(blob_bytes(body));
		blob_drop(body);
	}
}

bool intake_may_read(struct intake_turn *turn, msec now, struct frame_reader *reader)
{
	if (turn->intake == NULL || reader->body == NULL || reader->body_size <= MEMORY_SMALL)
		return true;
	size_t progress = blob_size(reader->body);

	if (turn->claim.bytes > 0 && turn->unanswered == 0) {
		if (progress >= turn->progress + MEMORY_SMALL)
			renew(turn, now, progress);
		return true;
	}
	release(turn);
	if (!memory_claim_request(&turn->claim, reader->body_size,
		    memory_account_pool(turn->intake->account) / MEMORY_REQUESTS_SHARE)) {
		start_waiting(turn, reader);
		return false;
	}
	stop_waiting(turn);
	renew(turn, now, progress);
	return true;
}

void intake_received(struct intake_turn *turn)
{
	if (turn->intake == NULL)
		return;
	stop_waiting(turn); /* the rest of the message was already in transit */
	if (turn->claim.bytes > 0)
		turn->unanswered++;
}

void intake_answered(struct intake_turn *turn)
{
	if (turn->unanswered == 0)
		return;
	if (--turn->unanswered == 0)
		release(turn);
}
