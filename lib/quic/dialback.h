/*
 * dialback.h - do others reach us if we have sent them nothing? A firewall may let in only answers, and a node behind one looks like any other
 * from the inside.
 *
 *      we      ASK      "knock", and a code ---> a member on another host, which we have a connection with
 *      it      KNOCK    the code, from a port that we know nothing of. Does it arrive?
 *      it      KNOCKED  the code and the address where it sees us, on the usual way: it did that
 *
 * These datagrams have the form of those of relay.h. Members of earlier releases ignore them, and then nothing is known. A member knocks only
 * where a proven connection of it leads, and KNOCKS_MAX times a minute.
 */
#ifndef NET_KNOCK_H
#define NET_KNOCK_H

#include "base/address.h"

struct quic;

/* KNOCK_CLOSED: the member knocked, and nothing came. */
enum knock_verdict { KNOCK_UNKNOWN, KNOCK_OPEN, KNOCK_CLOSED };

/* Asks this peer, which we have a connection with, unless somebody was asked lately. It takes less than a second until there is a verdict. */
void knock_begin(struct quic *quic, const struct id *peer);
enum knock_verdict knock_verdict(const struct quic *quic);
bool knock_seen(const struct quic *quic, const struct id *peer,
	struct address *out); /* where this peer said last that it sees us */
void knock_forget(struct quic *quic); /* our address has changed */

#endif
