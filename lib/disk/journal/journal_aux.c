/* journal_aux.c - see journal_aux.h. The writer's job (journal_write.c) runs the ordered requests. */
#include "disk/journal/journal_aux.h"

#include "core/base/check.h"
#include "disk/journal/journal_internal.h"

struct aux_request {
	const struct journal_aux_ops *ops;
	void *self;
};

void journal_aux_prepare(struct aux_queue *aux)
{
	struct aux_request request;

	ASSERT(queue_is_empty(&aux->running));
	while (queue_take(&aux->waiting, &request, sizeof request)) {
		if (request.ops->prepare)
			request.ops->prepare(request.self);
		*(struct aux_request *)queue_put(&aux->running, sizeof request) = request;
	}
}

void journal_aux_run(const struct aux_queue *aux)
{
	const struct aux_request *request = aux->running.item;

	for (size_t i = aux->running.first; i < aux->running.count; i++)
		request[i].ops->run(request[i].self);
}

void journal_aux_finish(struct aux_queue *aux)
{
	struct aux_request request;

	while (queue_take(&aux->running, &request, sizeof request))
		if (request.ops->finish)
			request.ops->finish(request.self);
}

static void in_thread(void *self)
{
	struct journal *journal = self;

	journal_aux_run(&journal->aux[AUX_UNORDERED]);
	uv_sem_post(&journal->aux_writer.done);
}

static void start_unordered(struct journal *journal);

static void after_thread(void *self)
{
	struct journal *journal = self;

	if (!journal_task_end(journal, &journal->aux_writer))
		return;
	journal->writes.finished++;
	journal_aux_finish(&journal->aux[AUX_UNORDERED]);
	start_unordered(journal);
}

static void start_unordered(struct journal *journal)
{
	if (journal->aux_writer.is_queued || queue_is_empty(&journal->aux[AUX_UNORDERED].waiting))
		return;
	journal_aux_prepare(&journal->aux[AUX_UNORDERED]);
	journal->writes.started++;
	journal_task_start(journal, &journal->aux_writer, in_thread, after_thread);
}

void journal_aux_request(struct journal *journal, const struct journal_aux_ops *ops, void *self)
{
	struct queue *waiting = &journal->aux[ops->order].waiting;
	const struct aux_request *request = waiting->item;

	ASSERT(!journal->is_closed);
	for (size_t i = waiting->first; i < waiting->count; i++)
		if (request[i].ops == ops && request[i].self == self)
			return;
	*(struct aux_request *)queue_put(waiting, sizeof *request) = (struct aux_request){ops, self};
	if (ops->order == AUX_UNORDERED)
		start_unordered(journal);
	else
		journal_write_start(journal);
}

void journal_aux_flush(struct journal *journal)
{
	journal_finish_job(journal);
	journal_task_wait(&journal->aux_writer);
	journal_aux_finish(&journal->aux[AUX_UNORDERED]);
	for (struct aux_queue *aux = journal->aux; aux < journal->aux + AUX_ORDERS; aux++) {
		journal_aux_prepare(aux);
		journal_aux_run(aux);
		journal_aux_finish(aux);
	}
}
