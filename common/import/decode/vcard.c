#include "common/import/decode/vcard.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/import/decode/encoding.h"
#include "common/import/decode/lines.h"
#include "common/text/name.h"
#include "common/text/utf8.h"

struct reader {
    struct lines lines;
    bool is_2_1;  /* the last VERSION was 2.1 */
    bool is_utf8; /* all names are valid UTF-8, whatever their CHARSET */
    struct slice encoding;
};

struct property {
    size_t line;
    struct slice name;  /* without a group, such as Apple's "item1." */
    struct slice value; /* still folded and encoded */
    struct slice charset;
    bool quoted_printable, base64;
    bool starts_agent; /* in version 2.1, a whole card may follow the property AGENT */
};

struct value {
    size_t len;
    char text[TEXT_BUFFER_CELL_MAX + 1];
};

/* ---- properties ---- */

static size_t line_break_len(struct slice text)
{
    if (slice_starts_with(text, "\r\n"))
        return 2;
    return slice_starts_with(text, "\n") || slice_starts_with(text, "\r");
}

/* Returns true if the next line belongs to the same property as the line `last`. Android may end a
 * quoted-printable value with a soft line break. */
static bool continues(const struct reader *r, const struct property *p, struct slice last)
{
    const struct slice rest = {r->lines.at, (size_t)(r->lines.end - r->lines.at)};

    return slice_span(rest, " \t") > 0 ||
           (rest.len > 0 && p->quoted_printable && last.len > 0 &&
            last.at[last.len - 1] == '=' && !slice_starts_with(rest, "END:VCARD"));
}

static void read_parameter(struct slice text, struct property *p)
{
    if (slice_starts_with(text, "CHARSET=")) {
        text = slice_from(text, strlen("CHARSET="));
        text = slice_from(text, slice_span(text, "\""));
        p->charset = (struct slice){text.at, slice_find(text, "\";:")};
    }
    p->quoted_printable |= slice_starts_with(text, "QUOTED-PRINTABLE");
    p->base64 |=
        slice_starts_with(text, "ENCODING=B") || slice_starts_with(text, ";BASE64");
}

/* Splits "group.NAME;PARAMETER=...:value". A line without a colon gets an empty name. */
static void split_property(struct slice text, struct property *p)
{
    bool quoted = false;
    size_t colon = 0;

    p->quoted_printable = p->base64 = false;
    p->charset.len = 0;
    for (; colon < text.len && (quoted || text.at[colon] != ':'); colon++) {
        quoted ^= text.at[colon] == '"';
        read_parameter(slice_from(text, colon), p);
    }
    p->name = (struct slice){text.at, colon < text.len ? slice_find(text, ";:") : 0};
    if (slice_has_any(p->name, "."))
        p->name = slice_from(p->name, slice_find(p->name, ".") + 1);
    p->value = slice_from(text, colon + (colon < text.len));
}

static bool is_delimiter(const struct property *p, const char *name)
{
    return slice_equals(p->name, name) &&
           slice_starts_with(slice_trim(p->value), "VCARD");
}

/* Replaces *p, which is the previous property or all zero, with the next one. */
static bool read_property(struct reader *r, struct property *p)
{
    const bool follows_agent = slice_equals(p->name, "AGENT") && p->value.len == 0;
    struct slice text, last;

    if (r->lines.at == r->lines.end)
        return false;
    text = last = lines_read(&r->lines);
    p->line = r->lines.number;
    split_property(text, p);
    while (text.len > 0 && continues(r, p, last))
        last = lines_read(&r->lines);
    text.len = (size_t)(last.at + last.len - text.at);
    split_property(slice_trim(text), p);
    if (slice_equals(p->name, "VERSION"))
        r->is_2_1 = slice_equals(slice_trim(p->value), "2.1");
    p->starts_agent = follows_agent && is_delimiter(p, "BEGIN");
    return true;
}

/* ---- values ---- */

static void put(struct value *value, char c)
{
    if (value->len < TEXT_BUFFER_CELL_MAX)
        value->text[value->len++] = c;
}

/* Joins the lines of a value, and decodes the escapes of quoted-printable or of a URI: =F6 or %2B.
 * In version 2.1, the space that starts a further line is part of the value. */
static void unfold(const struct reader *r, const struct property *p, struct value *out)
{
    const bool is_uri = slice_starts_with(slice_trim(p->value), "tel:");
    struct slice in = p->value;

    out->len = 0;
    for (size_t used; in.len > 0; in = slice_from(in, used)) {
        const bool is_escape = p->quoted_printable && in.at[0] == '=';
        const size_t line_break = line_break_len(slice_from(in, is_escape));
        uint8_t byte;

        if (line_break > 0 || (is_escape && in.len == 1)) {
            used = line_break + (is_escape || (!r->is_2_1 && line_break < in.len));
        } else if ((is_escape || (is_uri && in.at[0] == '%')) && in.len >= 3 &&
                   sodium_hex2bin(&byte, 1, in.at + 1, 2, NULL, NULL, NULL) == 0) {
            put(out, (char)byte);
            used = 3;
        } else {
            put(out, in.at[0]);
            used = 1;
        }
    }
}

/* Converts `raw` to UTF-8, or leaves it invalid. A file that is all UTF-8 has been converted since its
 * CHARSET was written, unless the user names the same one. Some programs label any text as UTF-8. */
static void convert(const struct reader *r, struct slice charset, struct value *raw)
{
    struct text_buffer utf8 = {.max = (size_t)UTF8_BYTES_MAX * TEXT_BUFFER_CELL_MAX};

    raw->text[raw->len] = '\0';
    if (slice_equals(charset, "utf-8")
            ? utf8_valid(raw->text)
            : r->is_utf8 && !slice_equals(charset, r->encoding.at))
        return;
    if (!encoding_is_known(charset) || slice_equals(charset, "utf-8"))
        charset = r->encoding;
    if (encoding_convert(charset, (struct slice){raw->text, raw->len}, &utf8) == NULL &&
        !utf8.failed) {
        raw->len = text_cut(utf8.text, utf8.len, TEXT_BUFFER_CELL_MAX);
        memcpy(raw->text, utf8.text, raw->len);
    }
    free(utf8.text);
}

/* Returns the text of a property, which is written to *out. */
static struct slice decode(const struct reader *r, const struct property *p,
                           struct value *out)
{
    uint8_t bytes[TEXT_BUFFER_CELL_MAX];
    size_t len;

    unfold(r, p, out);
    if (p->base64 && sodium_base642bin(bytes, sizeof bytes, out->text, out->len, " \t",
                                       &len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0) {
        memcpy(out->text, bytes, len);
        out->len = len;
    }
    convert(r, p->charset, out);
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
        if ((wanted != WHOLE_VALUE && component != wanted) ||
            (c == ' ' && (needs_space || name->len == 0)))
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
    struct property p = {.line = 0};
    bool in_agent = false;

    full.len = parts.len = company.len = 0;
    while (read_property(r, &p)) {
        if (in_agent ? !is_delimiter(&p, "BEGIN") : p.starts_agent) {
            in_agent = !is_delimiter(&p, "END");
            continue;
        }
        if (is_delimiter(&p, "END") || is_delimiter(&p, "BEGIN")) {
            *name = *(full.len > 0 ? &full : parts.len > 0 ? &parts : &company);
            return true;
        }
        if (slice_equals(p.name, "FN") && full.len == 0) {
            add_component(&full, decode(r, &p, &raw), WHOLE_VALUE);
        } else if (slice_equals(p.name, "ORG") && company.len == 0) {
            add_component(&company, decode(r, &p, &raw), 0);
        } else if (slice_equals(p.name, "N") && parts.len == 0) {
            const struct slice text = decode(r, &p, &raw);

            add_component(&parts, text, GIVEN);
            add_component(&parts, text, MIDDLE);
            add_component(&parts, text, FAMILY);
        }
    }
    return false;
}

/* Drops what is dialed after the call is answered, since no caller ID contains it. Phones
 * write a pause as a comma or p, and a wait as a semicolon or w. */
static struct slice phone_number(const struct reader *r, const struct property *p,
                                 struct value *raw)
{
    struct slice number = decode(r, p, raw), rest;

    if (slice_starts_with(number, "tel:"))
        number = slice_from(number, 4);
    number.len = slice_find(number, ",;\\");
    rest = slice_from(number, slice_find(number, "pPwW"));
    if (slice_has_any((struct slice){number.at, number.len - rest.len}, SLICE_DIGITS) &&
        slice_span(rest, SLICE_DIGITS "pPwW*# ") == rest.len)
        number.len -= rest.len;
    return number;
}

/* Short names in other encodings are often valid UTF-8 by chance, so only the whole file can tell. */
static bool has_only_utf8(struct lines lines)
{
    struct reader r = {
        .lines = lines, .is_utf8 = true, .encoding = {"utf-8", strlen("utf-8")}};
    struct property p = {.line = 0};
    struct value raw;

    while (read_property(&r, &p))
        if ((slice_equals(p.name, "FN") || slice_equals(p.name, "N") ||
             slice_equals(p.name, "ORG")) &&
            !utf8_valid(decode(&r, &p, &raw).at) && raw.len < TEXT_BUFFER_CELL_MAX)
            return false;
    return true;
}

bool vcard_is_file(struct slice text)
{
    if (slice_starts_with(text, "\xef\xbb\xbf"))
        text = slice_from(text, 3);
    return slice_starts_with(slice_from(text, slice_span(text, " \t\r\n")),
                             "BEGIN:VCARD");
}

const char *vcard_to_csv(struct slice text, struct slice encoding,
                         struct text_buffer *csv)
{
    static const char header[] = "Phone,Name";
    struct reader r = {.lines = lines_of(text.at, text.len), .encoding = encoding};
    struct value owner = {.len = 0}, agent = {.len = 0}, *name = &owner, raw;
    struct property p = {.line = 0};
    size_t line = 1;

    r.is_utf8 = has_only_utf8(r.lines);
    text_buffer_add(csv, header, strlen(header));
    while (read_property(&r, &p)) {
        struct reader ahead = r;
        struct slice number;

        if (is_delimiter(&p, "BEGIN")) {
            name = p.starts_agent ? &agent : &owner;
            if (!read_card(&ahead, name))
                return "a truncated vCard file: its last contact lacks END:VCARD";
        }
        if (is_delimiter(&p, "END")) {
            name->len = 0;
            name = &owner;
        }
        if (!slice_equals(p.name, "TEL"))
            continue;
        number = phone_number(&r, &p, &raw);
        if (number.len == 0)
            continue;
        text_buffer_repeat(csv, '\n', p.line - line);
        line = p.line;
        text_buffer_add_cell(csv, number);
        text_buffer_add(csv, ",", 1);
        text_buffer_add_cell(csv, (struct slice){name->text, name->len});
    }
    text_buffer_add(csv, "\n", 1);
    return line > 1 ? NULL : "a vCard file in which no contact has a phone number";
}
