#include "replica/ctl/lib/shell_command.h"

#include <stdio.h>
#include <string.h>

void shell_append(char *to, size_t size, const char *text)
{
    size_t at = strlen(to);

    snprintf(to + at, size - at, "%s", text);
}

void shell_append_word(char *to, size_t size, const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789/._-+:@%,=";

    if (word[strspn(word, plain)] == '\0') {
        shell_append(to, size, word);
        return;
    }
    shell_append(to, size, "'");
    for (; *word != '\0'; word++)
        shell_append(to, size, *word == '\'' ? "'\\''" : (char[]){*word, '\0'});
    shell_append(to, size, "'");
}
