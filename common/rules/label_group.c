#include "common/rules/label_group.h"

#include <string.h>

#include "common/text/utf8.h"

/* The result must not depend on a locale, which a sandboxed process could not load either. */
static uint32_t fold(uint32_t c)
{
    static const struct {
        uint16_t first, last, step, offset;
    } capitals[] = {{'A', 'Z', 1, 32},     {0xc0, 0xd6, 1, 32},   {0xd8, 0xde, 1, 32},
                    {0x100, 0x12e, 2, 1},  {0x132, 0x136, 2, 1},  {0x139, 0x147, 2, 1},
                    {0x14a, 0x176, 2, 1},  {0x179, 0x17d, 2, 1},  {0x218, 0x21a, 2, 1},
                    {0x386, 0x386, 1, 38}, {0x388, 0x38a, 1, 37}, {0x38c, 0x38c, 1, 64},
                    {0x38e, 0x38f, 1, 63}, {0x391, 0x3ab, 1, 32}, {0x3c2, 0x3c2, 1, 1},
                    {0x400, 0x40f, 1, 80}, {0x410, 0x42f, 1, 32}, {0x490, 0x4be, 2, 1}};

    for (size_t i = 0; i < sizeof capitals / sizeof *capitals && c >= capitals[i].first;
         i++)
        if (c <= capitals[i].last && (c - capitals[i].first) % capitals[i].step == 0)
            return c + capitals[i].offset;
    return c;
}

struct slice label_group_name(const char *label)
{
    return slice_trim((struct slice){label, strcspn(label, ":")});
}

void label_group_key(const char *label, char key[LABEL_GROUP_KEY_SIZE])
{
    const struct slice name = label_group_name(label);
    size_t len = 0;

    for (size_t i = 0; i < name.len && len + UTF8_BYTES_MAX < LABEL_GROUP_KEY_SIZE;) {
        uint32_t c;
        const size_t size = utf8_decode(name.at + i, &c);

        len += utf8_encode(size > 0 ? fold(c) : 0xfffd, key + len);
        i += size > 0 ? size : 1;
    }
    key[len] = '\0';
}

static const char *next_part(const char *text)
{
    const char *colon = strchr(text, ':');

    return colon != NULL ? colon + 1 : "";
}

bool label_group_includes(const char *selection, const char *label)
{
    char wanted[LABEL_GROUP_KEY_SIZE], found[LABEL_GROUP_KEY_SIZE];

    do {
        label_group_key(selection, wanted);
        label_group_key(label, found);
        if (strcmp(wanted, found) != 0)
            return false;
        selection = next_part(selection);
        label = next_part(label);
    } while (selection[strspn(selection, " ")] != '\0');
    return true;
}
