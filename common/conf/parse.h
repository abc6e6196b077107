/* common/conf/parse.h: what the files that read tally.conf offer one another. No other file includes this header.
 * conf.c reads a file, lines.c its lines, and sections.c hands each line to its section.
 * Each group of sections has one small file, such as section_log.c: its table of settings, the kinds of values that only they
 * have, and checks that look at several settings.
 *
 * A new setting is one row of such a table, one field of struct conf, of the width that its kind has, and one entry in
 * deploy/man/tally.conf.5.
 * A new section has a table, or functions if it has a name of its own, as [peer NAME] has. sections.c lists both.
 * A new check is a function that conf.c lists. */
#ifndef COMMON_CONF_PARSE_H
#define COMMON_CONF_PARSE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/conf/conf.h"
#include "common/conf/value.h"

enum {
    CONF_TEXT_SIZE = 4096,      /* bytes of the longest value, a path, with its NUL */
    CONF_SECTION_NAME_MAX = 32, /* bytes of the NAME in [peer NAME] */
};

/* A file that is being read. */
struct conf_parse {
    const char *path; /* as messages show it */
    bool keyless;     /* a peer's key may be anything */
    bool nodeless;    /* this machine may have no node */
    bool lenient;     /* go on behind a mistake */
    bool mistaken;    /* this was done: `error` has the first mistake */
    bool stateless;   /* a mistake was about the state directory */
    bool placeless;   /* a mistake was about where calls are taken */
    unsigned line;    /* from 1; 0 behind the last line */
    /* "log" or "peer b"; "" if its head has a mistake, so that its lines are left out; NULL before the first section */
    const char *section;
    char title[CONF_LINE_MAX + 1];  /* where "peer b" stands */
    const struct conf_named *named; /* the section's functions; NULL: it has a table */
    const struct conf_setting *setting; /* whose value is read */
    const char *literal;                /* this value byte for byte; NULL: a default */
    struct conf *conf;
    struct conf_error *error;
    enum err err; /* the last mistake; nothing is read after it, unless `lenient` */
};

/* ---- Settings in a table ---- */

/* Where the values of a list stand, in bytes from the setting's field on. */
struct conf_list {
    size_t first, line; /* the first value, and the line of the file that it keeps */
    size_t size;        /* of a value */
    size_t count;       /* a size_t: how many there are */
};
/* type: of the field. Its members are the values, an array, and their count. */
#define CONF_LIST(type, values, count)                                                 \
    (&(const struct conf_list){offsetof(type, values), offsetof(type, values[0].line), \
                               sizeof((type *)0)->values[0], offsetof(type, count)})

/* What values of one kind have in common. */
struct conf_kind {
    const char *expected;           /* for messages: "a path" */
    const struct value_unit *units; /* of a number from min to max; else NULL */
    size_t width;                   /* of a number's field, in bytes */
    bool is_name;                   /* a text of min to max letters */
    bool is_address;                /* IPv6 addresses need brackets */
    const struct conf_list *list;   /* NULL: a setting has one value */
    bool may_be_empty; /* of a list: an empty value in the file stands for none */
    /* What the file would have for an empty list. NULL: "" */
    const char *(*print_empty)(const void *field);
    /* Take a value into the setting's field. If it returns an error without conf_refuse(), a message says what is expected. */
    enum err (*parse)(struct conf_parse *p, void *field, const char *text);
    /* Write the field, or one value of a list, as the file would have it. NULL: it is a number with a unit, or begins with a
     * text. */
    void (*print)(const void *field, char out[CONF_TEXT_SIZE]);
};

struct conf_setting {
    const char *section, *name;
    const struct conf_kind *kind;
    size_t offset;        /* of the field in struct conf */
    uint64_t min, max;    /* of a number; of a text's length in bytes */
    const char *standard; /* the default as in the file, a list's with blanks; or NULL */
};

struct conf_table {
    const struct conf_setting *settings;
    size_t count;
};
#define CONF_TABLE(rows) .settings = (rows), .count = sizeof(rows) / sizeof((rows)[0])

#define FIELD(member) offsetof(struct conf, member)
#define SECOND        UINT64_C(1000) /* in the unit of durations */
#define HOUR          (3600 * SECOND)
#define MIB           (UINT64_C(1) << 20)
#define TIB           (MIB << 20)

extern const struct conf_table conf_node_table, conf_fastagi_table, conf_log_table,
    conf_web_table, conf_programs_table, conf_etcd_table, conf_tally_agi_table;

/* Kinds for any section (value_types.c). */
extern const struct conf_kind kind_name, kind_path, kind_number, kind_duration, kind_size,
    kind_switch, kind_address;
enum err conf_parse_path(struct conf_parse *p, void *field, const char *text);
/* The same, with another way to look whether a path exists. */
enum err conf_choose_path(struct conf_parse *p, void *field, const char *text,
                          bool (*exists)(const char *path));
enum err conf_parse_number(struct conf_parse *p, void *field, const char *text);
void conf_print_address(const void *field, char out[CONF_TEXT_SIZE]);

/* ---- Sections with a name of their own ---- */

struct conf_named {
    const char *name; /* "peer" for [peer NAME] */
    /* What the NAME may have besides letters and digits, for messages: " and ._-" */
    const char *marks;
    /* Begin a section; the lines that follow are its own. */
    enum err (*begin)(struct conf_parse *p, const char *name);
    /* Take "name = text" into the last section. The text is as typed: see common/text/lenient.h. */
    enum err (*line)(struct conf_parse *p, const char *name, const char *text);
    /* Does what conf_each() does, for all sections of this kind. */
    void (*each)(const struct conf *conf, conf_found *found, void *user);
};
extern const struct conf_named conf_named_page, conf_named_peer, conf_named_script;

void conf_pages_free(struct conf_pages *pages);
void conf_scripts_free(struct conf *conf);

/* ---- Checks across settings, and defaults that depend on others. Behind the last line, each once ---- */

enum err conf_check_asterisks(struct conf_parse *p);
enum err conf_check_archive(struct conf_parse *p);
enum err conf_check_ports(struct conf_parse *p);
enum err conf_check_peers(struct conf_parse *p);
enum err conf_check_node_name(struct conf_parse *p);
enum err conf_check_programs(struct conf_parse *p);
enum err conf_check_etcd(struct conf_parse *p);
enum err conf_check_copies(struct conf_parse *p);
enum err conf_check_pages(struct conf_parse *p);

/* ---- Messages, words and lists (parse.c) ---- */

/* Note a mistake, and where, if it is the first one. Returns err. */
enum err conf_refuse(struct conf_parse *p, unsigned line, enum err err,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));
/* This section has the setting already, on `line`. */
enum err conf_refuse_again(struct conf_parse *p, const char *name, unsigned line);
/* There is a [peer NAME] of this name already, on `line`. */
enum err conf_refuse_second(struct conf_parse *p, const char *name, unsigned line);
/* This section has no such setting. near: the one that may be meant, or NULL */
enum err conf_refuse_unknown(struct conf_parse *p, const char *name, const char *near);
/* The setting's text is no address. */
enum err conf_refuse_address(struct conf_parse *p, enum err err, const char *name,
                             const char *text, const char *expected);

/* Note the first thing that is taken, but may not be meant. */
void conf_warn(struct conf_parse *p, unsigned line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* True if the state directory has a list of nodes, or may have: this user cannot look. */
bool conf_may_be_listed(const struct conf *conf);

/* Returns false if a mistake ends the reading. */
bool conf_may_go_on(struct conf_parse *p);

/* Returns a list with room for one more item, which is all zero. `list` has `count` items of `size` bytes. Without memory it
 * refuses the file and returns NULL. */
void *conf_grow(struct conf_parse *p, void *list, size_t count, size_t size);

/* Words with blanks or commas between them. Returns the first one from *text on, its length in *len, or NULL. */
const char *conf_next_word(const char **text, size_t *len);
/* Returns the word of the list that is meant, in any letter case, or NULL. `word` has len bytes. */
const char *conf_find_word(const char *words, const char *word, size_t len);

/* ---- What conf.c and lines.c call ---- */

/* Read all lines. `text` has len bytes. */
enum err conf_read_lines(struct conf_parse *p, const char *text, size_t len);
/* Begin [section]. */
enum err conf_begin_section(struct conf_parse *p, const char *section);
/* Take a line of this section; text: all that stands behind the '='. */
enum err conf_take_line(struct conf_parse *p, const char *name, const char *text);
/* Give settings that are not in the file their defaults. */
void conf_set_defaults(struct conf_parse *p);

#endif
