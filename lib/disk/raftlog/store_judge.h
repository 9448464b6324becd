/*
 * store_judge.h - what a directory holds, found out by a child process: rot in LMDB's own pages can make LMDB crash instead
 * of failing.
 */
#ifndef STORE_STORE_JUDGE_H
#define STORE_STORE_JUDGE_H

#include "disk/raftlog/store_file.h"

/*
 * Reads every record. Only a missing file, what LMDB or a checksum calls corrupt, or a child that died of SIGBUS, SIGSEGV or
 * SIGABRT, is damage. Returns 0, or errno if the system refused something, which says nothing about the store. ECANCELED: the
 * child was killed.
 */
int store_judge(const char *path, const struct id *group, const struct id *peer, enum store_read *out);

/* Reads only the owner and the history. Returns false if that fails for any reason. */
bool store_judge_summary(const char *path, struct store_summary *out);

#endif
