/*
 * participant_data.h - what a participant has whether it runs or not: the id of its group, the directory of its data,
 * and the identity that is kept there.
 */
#ifndef CMD_PARTICIPANT_DATA_H
#define CMD_PARTICIPANT_DATA_H

#include "program/host/participant.h"
#include "disk/raftlog/store.h"

struct group_terms participant_terms(const struct common *common, const struct participant_options *options);
struct id participant_group(const struct common *common, const struct participant_options *options);
/* Returns whether there is data of this group. Ends the process if the path is too long. */
bool participant_has_data(const struct participant_options *options, const struct id *group);
/*
 * Loads the key that owns the store (data_key.h) and locks it for as long as *lock stays open. If there is no data yet,
 * DATA/<group id>.key is created. If there is data but no key, the data was written under -i, and another
 * identity could only set it aside: that ends the process, as does any other failure.
 */
void participant_keep_identity(const struct participant_options *options, const struct id *group, struct keypair *out, int *lock);
/* Says why the data cannot be used, which is as it was. STORE_FAILED: errno says why. Returns the exit status; the other one ends the process. */
int participant_tell_trouble(const struct participant_options *options, enum store_trouble trouble);
_Noreturn void participant_trouble(const struct participant_options *options, enum store_trouble trouble);
uint64_t participant_random(void);                       /* never 0 */

/*
 * `recover`: turns the data into a history whose only voter is this member (see member/recovery.h), and prints the
 * position up to which it goes. Without `sure`, only says what would be done. Returns the exit status, or ends the
 * process.
 */
/* new_key: a key file that is to own the store in place of a lost key, or NULL. */
int participant_recover(const struct common *common, const struct participant_options *options, const char *new_key, bool sure);

#endif
