#include "common/import/decode/encoding.h"

#include <errno.h>
#include <iconv.h>
#include <stdint.h>

/* Each row has the name that IANA registers, and glibc's module. deploy/portable/build.sh bundles
 * these modules. As in browsers, ISO-8859-1 is Windows-1252, and GB2312 is GB18030. */
static const struct {
    const char *name, *module;
} encodings[] = {
    {"utf-16le", "UTF-16LE"},
    {"utf-16be", "UTF-16BE"},
    {"windows-1250", "CP1250"},
    {"windows-1251", "CP1251"},
    {"windows-1252", "CP1252"},
    {"windows-1253", "CP1253"},
    {"windows-1254", "CP1254"},
    {"windows-1255", "CP1255"},
    {"windows-1256", "CP1256"},
    {"windows-1257", "CP1257"},
    {"windows-874", "IBM874"},
    {"iso-8859-1", "CP1252"},
    {"iso-8859-2", "ISO-8859-2"},
    {"iso-8859-5", "ISO-8859-5"},
    {"iso-8859-7", "ISO-8859-7"},
    {"iso-8859-9", "ISO-8859-9"},
    {"iso-8859-15", "ISO-8859-15"},
    {"koi8-r", "KOI8-R"},
    {"koi8-u", "KOI8-U"},
    {"macintosh", "MACINTOSH"},
    {"ibm850", "IBM850"},
    {"shift_jis", "CP932"},
    {"gb18030", "GB18030"},
    {"gb2312", "GB18030"},
    {"big5", "BIG5"},
};
enum { ENCODINGS = sizeof encodings / sizeof *encodings };

static size_t find(struct slice name)
{
    size_t i = 0;

    while (i < ENCODINGS && !slice_equals(name, encodings[i].name))
        i++;
    return i;
}

/* Returns NULL if the module is not installed. A converter stays open until the process ends. */
static iconv_t converter_of(size_t i)
{
    static iconv_t converters[ENCODINGS];

    if (converters[i] == NULL)
        converters[i] = iconv_open("UTF-8", encodings[i].module);
    return (intptr_t)converters[i] != -1 ? converters[i] : NULL;
}

void encoding_open_all(void)
{
    for (size_t i = 0; i < ENCODINGS; i++)
        (void)converter_of(i);
}

bool encoding_is_known(struct slice name)
{
    return find(name) < ENCODINGS || slice_equals(name, "utf-8");
}

const char *encoding_convert(struct slice name, struct slice text,
                             struct text_buffer *out)
{
    const size_t index = find(name), unit = slice_starts_with(name, "utf-16") ? 2 : 1;
    char *from = (char *)text.at, chunk[4096];
    iconv_t converter;

    if (index == ENCODINGS) {
        text_buffer_add(out, text.at, text.len);
        return NULL;
    }
    converter = converter_of(index);
    if (converter == NULL)
        return "in an encoding for which glibc's gconv module is not installed: save it as UTF-8";
    for (bool is_last = false; !is_last;) {
        char *to = chunk;
        size_t space = sizeof chunk;
        int error;

        /* The last call flushes a letter that the converter has held back for its accents. */
        is_last = text.len == 0;
        error =
            iconv(converter, is_last ? NULL : &from, &text.len, &to, &space) == SIZE_MAX
                ? errno
                : 0;
        text_buffer_add(out, chunk, (size_t)(to - chunk));
        if (error == EINVAL && unit == 2)
            return "truncated UTF-16: save it again, or as UTF-8";
        if (error == EILSEQ || error == EINVAL) {
            text_buffer_add(out, "\xff", 1);
            from += unit;
            text.len -= unit;
        }
    }
    return NULL;
}
