/* journal_forms.c - see journal_forms.h. */
#include "disk/journal/journal_forms.h"

#include "core/base/minmax.h"
#include "disk/journal/journal_aux.h"

enum { FORM, FIRST, END, RUN, START, DONE };

static void copy_span(void *self)
{
	struct journal_forms *forms = self;

	forms->storing = forms->span;
}

static void store(void *self)
{
	const struct journal_forms *forms = self;
	const struct form_span *span = &forms->storing;
	const struct spool_counter counter = {
		.number = {span->form, span->first, span->end, forms->run, span->start, span->done}};

	if (journal_label_write_counter(&forms->label, COUNTER_FRAMING, counter) != 0)
		journal_label_remove_counter(&forms->label, COUNTER_FRAMING);
}

struct journal_forms journal_forms_open(struct journal *journal, struct journal_label label, const struct journal_found *found)
{
	struct journal_forms forms = {.journal = journal, .label = label};
	const struct spool_counter counter = journal_label_read_counter(&label, COUNTER_FRAMING);
	const uint64_t *field = counter.number;
	uint64_t end = field[RUN] == 0 ? found->next : 0;
	for (size_t i = 1; i < found->runs; i++)
		if (found->run[i - 1].number == field[RUN])
			end = found->run[i].first;
	if (field[FORM] < RECORD_FORM_MIXED && field[FIRST] < end)
		forms.span = (struct form_span){(enum record_form)field[FORM], field[FIRST], u64_min(field[END], end),
			field[START], field[DONE]};
	copy_span(&forms);
	if (field[RUN] != 0 || field[END] != forms.span.end)
		store(&forms);
	forms.run = found->run[found->runs - 1].number;
	return forms;
}

void journal_forms_note(struct journal_forms *forms, struct form_span part)
{
	static const struct journal_aux_ops ops = {AUX_BEFORE_LATER_WRITES, .prepare = copy_span, .run = store};
	enum record_form form = part.form;
	struct form_span *span = &forms->span, before = *span;

	if (form == RECORD_FORM_RAW || form == RECORD_FORM_WHOLE || form == RECORD_FORM_NULL)
		record_form_extend(span, form, part.first);
	else
		span->end = u64_min(span->end, part.first);
	if (form == RECORD_FORM_RAW) {
		span->start = part.start;
		span->done = part.done;
	}
	if (!record_form_equal(before, *span))
		journal_aux_request(forms->journal, &ops, forms);
}
