/*
 * group_view.c - the snapshots that readers of several pages hold; see group.h.
 */
#include "consensus/member/group.h"

#include "core/base/check.h"

void group_view_take(struct group_view *view, const struct group *group, const struct group_fact *answer)
{
	if (answer->view == NULL)
		return;
	group_view_fini(view);
	*view = (struct group_view){group_state(group)->ops, answer->view, answer->position};
}

enum error group_view_read(struct group_view *view, struct bytes query, struct buffer *answer)
{
	ASSERT(view->self != NULL);
	return view->ops->read(NULL, &view->self, query, answer);
}

void group_view_fini(struct group_view *view)
{
	if (view->self != NULL)
		view->ops->read_end(view->self);
	view->self = NULL;
}
