/*
 * journal_aux.h - auxiliary writes: updates the other files of a journal's directory outside the event loop.
 *
 *      journal_aux_request ---> prepare, on the loop ---> run, in a thread ---> finish, on the loop
 *
 * They count as writes of the journal (struct spool_writes), so one that hangs is reported as a stalled disk.
 */
#ifndef JOURNAL_JOURNAL_AUX_H
#define JOURNAL_JOURNAL_AUX_H

struct journal;

enum aux_order {
	AUX_BEFORE_LATER_WRITES, /* it ends before the journal writes batches, positions or offsets that it gets later */
	AUX_UNORDERED, /* in a second thread */
	AUX_ORDERS
};

/* `prepare` and `finish` may be NULL. No step may call journal_aux_request or write to the journal. */
struct journal_aux_ops {
	enum aux_order order;
	void (*prepare)(void *self); /* copies what `run` needs */
	void (*run)(void *self);
	void (*finish)(void *self);
};

/* Equal requests merge until `prepare` is called. The arguments are borrowed until `finish`. */
void journal_aux_request(struct journal *journal, const struct journal_aux_ops *ops, void *self);
/* Blocks until all requests have finished, even after an error of the journal. journal_close does that too. */
void journal_aux_flush(struct journal *journal);

#endif
