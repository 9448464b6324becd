/*
 * local.h - the same-host rendezvous: how nodes of one user on one machine meet without any option.
 *
 * Beside the files, the link `first` names a node that stays, `.member` one that serves a store, and `.locks` a lock server.
 *
 * Every node keeps one file, <base>/<network>/<peer id>, which holds its address token. <network> is derived from the
 * network's id, and does not tell it. The node holds a lock on the file (flock) for as long as it lives. If somebody else
 * can lock a file, it is stale: its owner has died, and whoever finds it removes it. <base> is $MOSAIK_RUNTIME_DIR, else
 * /tmp/mosaik-<uid>, whatever the session: cron and a login shell meet there. It must be a directory that we own and that nobody
 * else may write to.
 */
#ifndef RUNTIME_LOCAL_H
#define RUNTIME_LOCAL_H

#include "core/base/address.h"
#include "core/base/crypto.h"

#define LOCAL_TOKEN_SIZE (ID_TEXT_SIZE + DIAL_ADDRESSES_MAX * ADDRESS_TEXT_SIZE)

/* "PEERID@HOST:PORT[,HOST:PORT...]" */
void local_format_token(const struct dial *dial, char out[LOCAL_TOKEN_SIZE]);
/* Takes numeric addresses only; without PEERID@ the peer is zero. ERROR_BAD_TEXT. */
MUST_CHECK enum error local_parse_token(const char *token, struct dial *out);

/* Writes the path of a network's folder to `out`, for messages. Creates nothing. */
#define LOCAL_PATH_SIZE 512
void local_path(const struct id *network, char out[LOCAL_PATH_SIZE]);

struct local;

/* Creates and locks our file. ERROR_SYSTEM (errno); ERROR_NOT_ALLOWED: the base is not safely ours. */
MUST_CHECK enum error local_publish(const struct id *network, const struct dial *self, struct local **out);
/* Whom this host's commands ask first. Of each kind, the last one that says so counts. */
enum local_rank {
	LOCAL_MEMBER,                       /* it has a store, which is what most ask for */
	LOCAL_FIRST,                        /* it stays, and knows the others */
	LOCAL_LOCKS                         /* it is a lock server; only lock clients look for it */
};
void local_lead(const struct local *local, enum local_rank rank);
bool local_leader(const struct id *network, enum local_rank rank, struct dial *out);   /* false: there is none, or it has ended */
bool local_has_had_server(const struct id *network);   /* whether a node of any rank has run here, even if it has ended */
bool local_has_node(const struct id *network, const struct id *peer);   /* whether that node is running on this host */
struct dial local_near(const struct dial *self);                 /* the addresses that are best on this host come first */
void local_renew(struct local *local);      /* makes our file anew if somebody cleaned it away; NULL is fine */
void local_withdraw(struct local *local);   /* removes our file; NULL is fine */
int local_folder(const struct id *network);  /* the network's folder, created if needed; -1: not possible, or not safe */

/* What is wrong with the network's folder, or with the one above it: "belongs to somebody else". path: which. NULL: nothing. */
const char *local_fault(const struct id *network, char path[LOCAL_PATH_SIZE]);
/*
 * Warns if the rendezvous does not work here: names the folder at fault and says what would help. Says nothing if no
 * folder is at fault. error: what local_publish returned, or OK.
 */
typedef void warner(const char *format, ...) __attribute__((format(printf, 1, 2)));
void local_complain(const struct id *network, enum error error, warner *warn);

/*
 * Finds at most `most` live nodes of this network on this host, without `self` (may be NULL). A live node may still
 * not answer, so each call starts at another place. Removes stale files on the way. Returns how many were found: none if
 * the base is missing or unsafe.
 */
size_t local_find(const struct id *network, const struct id *self, struct dial *out, size_t most);

/* What the rendezvous looks like, for a user who asks why nodes do not meet. local_inspect changes nothing. */
struct local_state {
	bool exists;
	bool is_safe;                       /* we own it, and nobody else may write there */
	size_t live;
	size_t stale;                       /* files whose owner died; the next local_find removes them */
	char stale_name[ID_TEXT_SIZE];      /* the last stale one */
};
void local_inspect(const struct id *network, struct local_state *out);

#endif
