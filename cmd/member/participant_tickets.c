/*
 * participant_tickets.c - see participant_tickets.h.
 */
#include "cmd/member/participant_tickets.h"

#include <stdio.h>

static const struct admission *admission_of(const struct participant *participant)
{
	if (!participant->group || !participant->options.policy)
		return NULL;
	return node_group_admission(runtime_node(participant->session->runtime), &participant->id);
}

bool participant_tickets_fail(const struct participant *participant)
{
	const struct admission *own = admission_of(participant);

	return own && own->state != ADMISSION_GRANTED;
}

/* text NULL: there is no fault. */
static void set_fault(struct participant *participant, const char *text)
{
	char about[ENTRY_NAME_MAX + 16];

	snprintf(about, sizeof about, "ticket %s", participant->listed);
	node_set_trouble(runtime_node(participant->session->runtime), about, text);
	participant->is_ticket_refused = text != NULL;
}

void participant_tickets_turn(struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const struct admission *own = admission_of(participant);
	char words[POLICY_WORDS_SIZE], fault[2 * ENTRY_NAME_MAX];

	if (!own || own->state == ADMISSION_PENDING)
		return;
	if (own->state == ADMISSION_GRANTED && participant->is_ticket_refused) {
		warn("%s '%s' is served again: this node has a valid ticket", options->kind, options->name);
		set_fault(participant, NULL);
	}
	if (own->state == ADMISSION_GRANTED || (participant->is_ticket_refused && participant->ticket_fault == own->fault))
		return;
	admission_words(own, options->policy, "this node's", words);
	report("ticket-refused", NULL, "%s '%s' is not served until this node has a valid ticket (--ticket): %s", options->kind,
		options->name, words);
	/* status recognises this text: see OVERVIEW_TICKET_FAULT. */
	snprintf(fault, sizeof fault, "%s '%s' is not served: this node's ticket %s", options->kind, options->name,
		jwt_fault_text(own->fault));
	set_fault(participant, fault);
	participant->ticket_fault = own->fault;
}

void participant_tickets_close(struct participant *participant)
{
	if (participant->is_ticket_refused)
		set_fault(participant, NULL);
}
