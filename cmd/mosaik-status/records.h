/* records.h - adds the records of the pool's registry to the view, so that placed stores can be judged. */
#ifndef STATUS_RECORDS_H
#define STATUS_RECORDS_H

#include "program/client/view.h"

/* Call it after the reports have arrived, and before overview_judge. Without an answer of the registry, it adds nothing. */
void records_read(struct network_view *view);

#endif
