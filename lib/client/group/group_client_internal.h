/*
 * group_client_internal.h - what the files of the group client share.
 */
#ifndef CLIENT_GROUP_CLIENT_INTERNAL_H
#define CLIENT_GROUP_CLIENT_INTERNAL_H

#include "client/group/group_client.h"

#define SEARCH_INTERVAL 100   /* msec */
#define GRACE 5000            /* msec to replace a lost member */

void group_client_disconnect(struct group_client *client);
void group_client_redial(struct group_client *client, msec now);   /* replaces the link by one to client->member */
/* Returns the ticket. */
uint64_t group_client_ask(struct group_client *client, struct client *link, struct client_request request);
bool group_client_read_status(const struct client_fact *fact, struct group_status *out);
bool group_client_is_local(const struct group_client *client);
void group_client_note_request(struct group_client *client, const struct client_request *request);   /* as the last request */

/* group_client_call.c */
bool group_client_is_retryable(enum error reason);   /* the request definitely had no effect, and may succeed later */
bool group_client_on_call_result(struct group_client *client, const struct client_fact *fact);   /* false: not of a call */
void group_client_advance_calls(struct group_client *client, msec now);   /* retries and sends those that can proceed */
void group_client_expire_calls(struct group_client *client, msec now);
void group_client_recall(struct group_client *client);   /* the calls in flight will get no result */

/* group_client_outage.c */
void group_client_restart_wait(struct group_client *client, msec now);   /* options.wait counts from now */
void group_client_end_idle(struct group_client *client, msec now);       /* a request is sent, or the member is lost */
bool group_client_seek_writable(struct group_client *client, msec now);  /* returns whether a new search has begun */

/* group_client_session.c */
bool group_client_session_takes(const struct group_client *client, const struct client_request *request);
/* Returns false if the write has to wait for room or for a new link. */
bool group_client_session_add(struct group_client *client, msec now, const struct client_request *request);
void group_client_session_on_connected(struct group_client *client);
void group_client_session_on_move(struct group_client *client, msec now);   /* the connected member is given up */
bool group_client_session_may_move(const struct group_client *client);      /* to a member that the scout has found */
enum write_verdict group_client_session_on_fact(struct group_client *client, msec now, struct client_fact *fact);

/* group_client_direct.c */
void group_client_direct_search(struct group_client *client, msec now);
void group_client_direct_on_failure(struct group_client *client, msec now, enum error reason);   /* of the current member */
bool group_client_direct_on_fact(struct group_client *client, msec now, struct client_fact *fact);

/* group_client_early.c */
struct client *group_client_open(struct group_client *client, msec now, const struct id *group, const struct id *member);
/* Returns a link to an untried member: the early link if it fits, or a new one. Returns NULL if none is listed. */
struct client *group_client_dial(struct group_client *client, msec now, struct id *peer);
/* Takes the types from the entry of the connected member, which has shown its permission. */
void group_client_fix_types(struct group_client *client);
void group_client_close(struct group_client *client, struct client **link);   /* sets *link to NULL */
/* Returns the ticket of the prefetched read if it equals this request, which then need not be sent. Otherwise returns 0. */
uint64_t group_client_claim_prefetch(struct group_client *client, const struct client_request *request);
/* Returns whether the fact is the result of a prefetched read that was not claimed. */
bool group_client_drops_prefetch(struct group_client *client, const struct client_fact *fact);

/* group_client_vet.c */
void group_client_vet_ask(struct group_client *client, struct client *link);   /* for each new link */
/* For the CLIENT_UP of a dial. Returns whether the client has entered VETTING. */
bool group_client_vet_begin(struct group_client *client, msec now);
bool group_client_is_vet_result(const struct client_fact *fact);
/* Takes these results, and in VETTING every fact. Returns whether client->link is now the one to use. */
bool group_client_vet_on_fact(struct group_client *client, msec now, const struct client *link, const struct client_fact *fact);
void group_client_vet_tick(struct group_client *client, msec now);

/* group_client_follow.c */
void group_client_start_follow(struct group_client *client);   /* checks the member's history first, if necessary */
void group_client_send_follow(struct group_client *client);
/* These two return whether *fact is for the caller. */
bool group_client_on_history(struct group_client *client, msec now, struct client_fact *fact);
bool group_client_on_event(struct group_client *client, msec now, const struct client_fact *fact);

#endif
