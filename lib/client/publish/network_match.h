/*
 * network_match.h - decides whether records are being enqueued for the wrong network.
 *
 * A data directory has one journal for each pair of network and stream. With a wrong network secret, records would go to a
 * journal that no producer serves.
 */
#ifndef PUBLISHER_NETWORK_MATCH_H
#define PUBLISHER_NETWORK_MATCH_H

/* In ascending order of the evidence that a producer will serve the journal. */
enum journal_use {
	JOURNAL_USE_NONE,     /* it does not exist */
	JOURNAL_USE_ENQUEUED, /* no producer has opened it */
	JOURNAL_USE_STOPPED,
	JOURNAL_USE_RUNNING   /* or crashed */
};

struct journal_uses {
	enum journal_use own;
	enum journal_use other;      /* the highest among the journals of this stream for other networks */
	enum journal_use unlabelled; /* the highest among the journals whose stream is unknown */
};

enum network_match {
	NETWORK_MATCHES,
	NETWORK_UNVERIFIED, /* the journal is new, and an unlabelled one may be the intended one */
	NETWORK_DOUBTFUL,   /* another network's journal is more likely to be served */
	NETWORK_MISMATCHES  /* only another network's journal was ever served */
};

enum network_match network_match_of(struct journal_uses uses);

#endif
