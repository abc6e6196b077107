/* replica/core/entries/key_counts.h: how many keys have the same name: the part before a byte 0. Those without that byte are counted
 * together. No I/O. */
#ifndef REPLICA_CORE_ENTRIES_KEY_COUNTS_H
#define REPLICA_CORE_ENTRIES_KEY_COUNTS_H
#include <stddef.h>
#include <stdint.h>

/* Zero-initialised is empty. */
struct key_counts {
    struct key_count *names;
    size_t others;
};

/* One more, or (minus) one less. Without memory a new name is not counted. */
void key_counts_change(struct key_counts *c, const char *key, uint8_t key_len, int by);
size_t key_counts_of(const struct key_counts *c, const char *key, uint8_t key_len);
/* The name with the most keys, and how many it has; "" with 0: there is none. Good until the next change. */
const char *key_counts_most(const struct key_counts *c, size_t *count);
void key_counts_clear(struct key_counts *c);

#endif
