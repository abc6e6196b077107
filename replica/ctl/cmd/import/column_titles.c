#include "replica/ctl/cmd/import/column_titles.h"

#include <string.h>
#include <strings.h>

#include "common/text/name.h"

/* Words that occur in the title of a column of totals, or in an SQL expression used as
 * its title. */
static const char title_words[] =
    "amount calls cnt count counter counts current hits id last max next num number qty "
    "quantity seq sum total totals val value votes "
    "anrufe anzahl gesamt nummer stand stimmen summe wert zahl z\303\244hlerstand "
    "appels nombre num\303\251ro somme valeur voix "
    "cantidad llamadas n\303\272mero suma valor votos "
    "numero somma totale valore voti aantal stemmen totaal waarde";

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (unsigned char)c >= 0x80;
}

/* Labels that users and spreadsheets give to a sum or subtotal row. Matching ignores case
 * only for ASCII letters. */
static const char sum_words[] =
    "sum total totals subtotal subtotals "
    "endsumme ergebnis gesamt gesamtergebnis gesamtsumme insgesamt summe teilergebnis "
    "zusammen zwischensumme somme totaux suma totales soma totale totali totaal subtotaal "
    "razem celkem sou\304\215et \303\266sszesen toplam totalt summa yhteens\303\244 "
    "\320\270\321\202\320\276\320\263\320\276 \320\230\321\202\320\276\320\263\320\276 "
    "\320\222\321\201\320\265\320\263\320\276 \316\243 \342\210\221 "
    "\345\220\210\350\256\241 \346\200\273\350\256\241 \345\220\210\350\250\210 \347\267\217\350\250\210";

static bool has_word(const char *words, const char *word, size_t len)
{
    size_t known_len;

    for (const char *at = words; *at != '\0'; at += known_len + (at[known_len] == ' ')) {
        known_len = strcspn(at, " ");
        if (known_len == len && strncasecmp(at, word, len) == 0)
            return true;
    }
    return false;
}

static bool has_digit(struct slice p)
{
    for (size_t i = 0; i < p.len; i++)
        if (is_digit(p.at[i]))
            return true;
    return false;
}

/* Returns true for a spreadsheet error value such as #VALUE!, #REF! or #NAME?. */
static bool is_error_value(struct slice p)
{
    return p.len > 0 && p.at[0] == '#' &&
           (p.at[p.len - 1] == '!' || p.at[p.len - 1] == '?');
}

/* Returns true if any word of `text` is in the space-separated list `words`. */
static bool contains_any_word(struct slice text, const char *words)
{
    size_t len;

    for (size_t i = 0; i < text.len; i += len + 1) {
        len = 0;
        while (i + len < text.len && is_letter(text.at[i + len]))
            len++;
        if (has_word(words, text.at + i, len))
            return true;
    }
    return false;
}

/* Requires a known word, because arbitrary text could be a data row with an invalid
 * total, which must be reported rather than skipped. */
bool column_titles_is_total(struct slice cell)
{
    return !has_digit(cell) && !is_error_value(cell) &&
           contains_any_word(cell, title_words);
}

bool column_titles_is_sum_label(struct slice cell)
{
    if (cell.len == 0 || has_word(sum_words, cell.at, cell.len))
        return true;
    return !name_valid(cell.at, cell.len) && contains_any_word(cell, sum_words);
}
