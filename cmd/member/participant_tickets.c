/*
 * participant_tickets.c - see participant_tickets.h.
 */
#include "cmd/member/participant_tickets.h"

#include <stdio.h>

#include "groups/group_admission.h"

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

/* text NULL: there is no such fault. */
static void set_peer_fault(const struct participant *participant, const char *topic, const char *text)
{
	char about[ENTRY_NAME_MAX + 16];

	snprintf(about, sizeof about, "%s %s", topic, participant->listed);
	node_set_trouble(runtime_node(participant->session->runtime), about, text);
	if (text)
		warn("%s", text);
}

static void report_refused_peers(struct participant *participant, bool is_granted)
{
	const struct id_table *refused = group_refused(participant->group);
	size_t count = is_granted ? refused->count : 0;
	char text[2 * ENTRY_NAME_MAX], peer[ID_SHORT_SIZE];

	if (count == participant->refused_peers)
		return;
	participant->refused_peers = count;
	if (count > 0) {
		id_format_short(&refused->slot[0].key, peer);
		snprintf(text, sizeof text, "%s '%s' refuses the ticket of node %s%s; check the tickets and the key lists",
			participant->options.kind, participant->options.name, peer, count > 1 ? " and others" : "");
	}
	set_peer_fault(participant, "refused", count > 0 ? text : NULL);
}

static void report_obstacles(struct participant *participant, bool is_granted)
{
	msec now = runtime_now(participant->session->runtime);
	size_t count = is_granted ? group_bootstrap_obstacles(participant->group, now) : 0;
	char text[2 * ENTRY_NAME_MAX];

	if (count == participant->obstacles)
		return;
	participant->obstacles = count;
	snprintf(text, sizeof text,
		"%s '%s' is not bootstrapped: %zu of its members may have data, but are refused or do not admit this node",
		participant->options.kind, participant->options.name, count);
	set_peer_fault(participant, "bootstrap", count > 0 ? text : NULL);
}

void participant_tickets_turn(struct participant *participant)
{
	const struct participant_options *options = &participant->options;
	const struct admission *own = admission_of(participant);
	char words[POLICY_WORDS_SIZE], fault[2 * ENTRY_NAME_MAX];

	if (!own || own->state == ADMISSION_PENDING)
		return;
	report_refused_peers(participant, own->state == ADMISSION_GRANTED);
	report_obstacles(participant, own->state == ADMISSION_GRANTED);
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
	if (participant->refused_peers > 0)
		set_peer_fault(participant, "refused", NULL);
	if (participant->obstacles > 0)
		set_peer_fault(participant, "bootstrap", NULL);
	participant->refused_peers = participant->obstacles = 0;
}
