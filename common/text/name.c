#include "common/text/name.h"

/* Not isalnum(): what a name may hold must not depend on the locale. */
static bool name_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           c == '.' || c == '_' || c == '-';
}

bool name_valid(const char *name, size_t len)
{
    if (len == 0 || len > NAME_MAX_BYTES)
        return false;
    for (size_t i = 0; i < len; i++)
        if (!name_byte(name[i]))
            return false;
    return true;
}

static bool is_control(char c)
{
    return (unsigned char)c < 0x20 || c == 0x7f;
}

bool tag_valid(const char *tag, size_t len)
{
    if (len > TAG_MAX_BYTES)
        return false;
    for (size_t i = 0; i < len; i++)
        if (is_control(tag[i]))
            return false;
    return true;
}

/* A character has at most three bytes behind its first one. In a text that is not UTF-8 any byte is a good end. */
size_t text_cut(const char *text, size_t len, size_t most)
{
    if (len <= most)
        return len;
    for (size_t back = 0; back <= 3 && back <= most; back++)
        if (((unsigned char)text[most - back] & 0xc0) != 0x80)
            return most - back;
    return most;
}

uint8_t tag_write(const char *text, size_t len, char tag[TAG_MAX_BYTES])
{
    len = text_cut(text, len, TAG_MAX_BYTES);
    for (size_t i = 0; i < len; i++)
        tag[i] = is_control(text[i]) ? ' ' : text[i];
    return (uint8_t)len;
}
