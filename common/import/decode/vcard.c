#include "common/import/decode/vcard.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct reader {
    struct slice rest;
    size_t line; /* number of lines read */
};

struct property {
    size_t line;
    struct slice name;  /* without a group, such as Apple's "item1." */
    struct slice value; /* still folded and encoded */
    bool quoted_printable;
};

struct value {
    size_t len;
    char text[TEXT_BUFFER_CELL_MAX];
};

/* ---- properties ---- */

static size_t line_break_len(struct slice text)
{
    if (slice_starts_with(text, "\r\n"))
        return 2;
    return slice_starts_with(text, "\n") || slice_starts_with(text, "\r");
}

static struct slice read_line(struct reader *r)
{
    const struct slice line = {r->rest.at, slice_find(r->rest, "\r\n")};

    r->rest = slice_from(r->rest, line.len);
    r->rest = slice_from(r->rest, line_break_len(r->rest));
    r->line++;
    return line;
}

/* Splits "group.NAME;PARAMETER=...:value". A line without a colon gets an empty name. */
static void split_property(struct slice text, struct property *p)
{
    bool quoted = false;
    size_t colon = 0;

    p->quoted_printable = false;
    for (; colon < text.len && (quoted || text.at[colon] != ':'); colon++) {
        quoted ^= text.at[colon] == '"';
        p->quoted_printable |=
            slice_starts_with(slice_from(text, colon), "QUOTED-PRINTABLE");
    }
    p->name = (struct slice){text.at, colon < text.len ? slice_find(text, ";:") : 0};
    if (slice_has_any(p->name, "."))
        p->name = slice_from(p->name, slice_find(p->name, ".") + 1);
    p->value = slice_from(text, colon + (colon < text.len));
}

static bool read_property(struct reader *r, struct property *p)
{
    struct slice text, last;

    if (r->rest.len == 0)
        return false;
    text = last = read_line(r);
    if (slice_starts_with(text, "\xef\xbb\xbf"))
        text = slice_from(text, 3);
    p->line = r->line;
    split_property(text, p);
    /* Android may end a quoted-printable value with a soft line break. */
    while (text.len > 0 && r->rest.len > 0 && !slice_starts_with(r->rest, "END:VCARD") &&
           (r->rest.at[0] == ' ' || r->rest.at[0] == '\t' ||
            (p->quoted_printable && last.len > 0 && last.at[last.len - 1] == '=')))
        last = read_line(r);
    text.len = (size_t)(last.at + last.len - text.at);
    split_property(slice_trim(text), p);
    return true;
}

static bool is_delimiter(const struct property *p, const char *name)
{
    return slice_equals(p->name, name) &&
           slice_starts_with(slice_trim(p->value), "VCARD");
}

/* ---- values ---- */

static void put(struct value *value, char c)
{
    if (value->len < TEXT_BUFFER_CELL_MAX)
        value->text[value->len++] = c;
}

/* Joins the lines of a value, and decodes quoted-printable. */
static struct slice unfold(const struct property *p, struct value *out)
{
    struct slice in = p->value;

    out->len = 0;
    for (size_t used; in.len > 0; in = slice_from(in, used)) {
        const bool is_escape = p->quoted_printable && in.at[0] == '=';
        const size_t line_break = line_break_len(slice_from(in, is_escape));

        if (line_break > 0 || (is_escape && in.len == 1)) {
            used = line_break + (is_escape || line_break < in.len);
        } else if (is_escape && in.len >= 3 && isxdigit((unsigned char)in.at[1]) &&
                   isxdigit((unsigned char)in.at[2])) {
            put(out, (char)strtol((char[]){in.at[1], in.at[2], '\0'}, NULL, 16));
            used = 3;
        } else {
            put(out, in.at[0]);
            used = 1;
        }
    }
    return slice_trim((struct slice){out->text, out->len});
}

enum { WHOLE_VALUE = -1 };

/* Appends one of the components that semicolons separate, without its backslash escapes. */
static void add_component(struct value *name, struct slice text, int wanted)
{
    bool needs_space = name->len > 0;
    int component = 0;

    for (size_t i = 0; i < text.len; i++) {
        char c = text.at[i];

        if (c == ';' && wanted != WHOLE_VALUE) {
            component++;
            continue;
        }
        if (c == '\\' && slice_span(slice_from(text, i + 1), "nN,;:\\\"") > 0) {
            c = text.at[++i];
            if (c == 'n' || c == 'N')
                c = ' ';
        }
        if (wanted != WHOLE_VALUE && component != wanted)
            continue;
        if (needs_space)
            put(name, ' ');
        needs_space = false;
        put(name, c);
    }
}

/* ---- cards ---- */

/* Reads to the end of a card, and finds its name: FN, or else N, or else ORG. Returns
 * false if the file ends first. */
static bool read_card(struct reader *r, struct value *name)
{
    enum { FAMILY, GIVEN, MIDDLE };
    struct value full, parts, company, raw;
    struct property p;

    full.len = parts.len = company.len = 0;
    while (read_property(r, &p)) {
        if (is_delimiter(&p, "END") || is_delimiter(&p, "BEGIN")) {
            *name = *(full.len > 0 ? &full : parts.len > 0 ? &parts : &company);
            return true;
        }
        if (slice_equals(p.name, "FN") && full.len == 0) {
            add_component(&full, unfold(&p, &raw), WHOLE_VALUE);
        } else if (slice_equals(p.name, "ORG") && company.len == 0) {
            add_component(&company, unfold(&p, &raw), 0);
        } else if (slice_equals(p.name, "N") && parts.len == 0) {
            const struct slice text = unfold(&p, &raw);

            add_component(&parts, text, GIVEN);
            add_component(&parts, text, MIDDLE);
            add_component(&parts, text, FAMILY);
        }
    }
    return false;
}

/* Drops what is dialed after the call is answered, since no caller ID contains it. */
static struct slice phone_number(const struct property *p, struct value *raw)
{
    struct slice number = unfold(p, raw);

    if (slice_starts_with(number, "tel:"))
        number = slice_from(number, 4);
    number.len = slice_find(number, ",;\\");
    return number;
}

bool vcard_is_file(struct slice text)
{
    if (slice_starts_with(text, "\xef\xbb\xbf"))
        text = slice_from(text, 3);
    return slice_starts_with(slice_from(text, slice_span(text, " \t\r\n")),
                             "BEGIN:VCARD");
}

const char *vcard_to_csv(struct slice text, struct text_buffer *csv)
{
    static const char header[] = "Phone,Name";
    struct reader r = {.rest = text};
    struct value name = {.len = 0}, raw;
    struct property p;
    size_t line = 1;

    text_buffer_add(csv, header, strlen(header));
    while (read_property(&r, &p)) {
        struct reader ahead = r;
        struct slice number;

        if (is_delimiter(&p, "BEGIN") && !read_card(&ahead, &name))
            return "a truncated vCard file: its last contact lacks END:VCARD";
        if (is_delimiter(&p, "END"))
            name.len = 0;
        if (!slice_equals(p.name, "TEL"))
            continue;
        number = phone_number(&p, &raw);
        if (number.len == 0)
            continue;
        text_buffer_repeat(csv, '\n', p.line - line);
        line = p.line;
        text_buffer_add_cell(csv, number);
        text_buffer_add(csv, ",", 1);
        text_buffer_add_cell(csv, (struct slice){name.text, name.len});
    }
    text_buffer_add(csv, "\n", 1);
    return line > 1 ? NULL : "a vCard file in which no contact has a phone number";
}
