/* common/script/words.h: a line of a script taken apart into words, with quotes, escapes and variables. */
#ifndef COMMON_SCRIPT_WORDS_H
#define COMMON_SCRIPT_WORDS_H
#include "common/request/verb.h"
#include "common/script/draft.h"

enum {
    WORDS_MAX = 15,             /* of one line */
    OPTIONS_MAX = VERB_OPTIONS, /* of one verb */
};

/* One word of a line. option is which of the verb's options it gives, or -1. */
struct word {
    int option;
    struct draft draft; /* without the option's "name=" */
};

struct words {
    struct word word[WORDS_MAX + 1]; /* one more for a word that a step takes apart */
    size_t count;
};

/* The words of a line of at most SCRIPT_LINE_MAX bytes. options: the names that may stand before a "=", or NULL; OPTIONS_MAX
 * of them. Errors, told: ERR_MALFORMED; those of variable_find(). */
enum err words_lex(struct compiler *c, const char *at, const char *const *options,
                   struct words *words);

/* The word's text, not ended by NUL, when it holds no variable. It points into the word. */
bool word_fixed(const struct word *w, const char **text, size_t *len);

#endif
