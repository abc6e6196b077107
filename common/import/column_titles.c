#include "common/import/column_titles.h"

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

/* The bytes of non-ASCII characters count as letters, except those of the no-break
 * space. */
static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           ((unsigned char)c >= 0x80 && c != '\xc2' && c != '\xa0');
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

/* Returns true for a spreadsheet error value such as #VALUE!, #REF! or #NAME?. */
static bool is_error_value(struct slice p)
{
    return p.len > 0 && p.at[0] == '#' &&
           (p.at[p.len - 1] == '!' || p.at[p.len - 1] == '?');
}

bool column_titles_has_word(struct slice text, const char *words)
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
    return !slice_has_any(cell, SLICE_DIGITS) && !is_error_value(cell) &&
           column_titles_has_word(cell, title_words);
}

bool column_titles_is_sum_label(struct slice cell)
{
    if (cell.len == 0 || has_word(sum_words, cell.at, cell.len))
        return true;
    return !name_valid(cell.at, cell.len) && column_titles_has_word(cell, sum_words);
}

enum column_title column_titles_classify(struct slice cell)
{
    /* The first match wins: "Caller name" is a name, and "Caller ID" a number. */
    static const struct {
        enum column_title title;
        const char *words;
    } kinds[] = {
        {TITLE_EXPIRY,
         "until till expires expiry expiration expire ends ablauf ablaufdatum "
         "bis expira caducidad scadenza"},
        {TITLE_ADDED,
         "added created updated modified changed since seen reported timestamp "
         "angelegt eingetragen erstellt hinzugef\303\274gt seit"},
        {TITLE_NAME, "name names firstname lastname surname fullname cidname callername "
                     "company vorname nachname firma nom nombre nome naam"},
        {TITLE_DESCRIPTION,
         "description reason label beschreibung bezeichnung grund motif "
         "raison descripci\303\263n motivo descrizione"},
        {TITLE_REMARK,
         "comment comments note notes remark remarks bemerkung kommentar notiz "
         "commentaire"},
        {TITLE_VALUE,
         "value target destination forward wert ziel zielnummer valeur valor "
         "valore waarde"},
        {TITLE_NUMBER,
         "number numbers num phone phones phonenumber telephone tel mobile cell "
         "caller callerid cid cli ani msisdn prefix nummer nummern rufnummer "
         "rufnummern telefon telefonnummer mobil handy anrufer num\303\251ro "
         "t\303\251l\303\251phone n\303\272mero tel\303\251fono numero "
         "telefono telefoon"},
        {TITLE_OTHER,
         "account agent category code count country customer date email ext exten "
         "extension language pin queue room source status type user username "
         "voucher benutzer datum durchwahl kunde nebenstelle"},
        {TITLE_INDEX, "id index nr row"},
    };

    if (slice_equals(cell, "key") || slice_equals(cell, "of") ||
        slice_equals(cell, "schl\303\274ssel"))
        return TITLE_KEY;
    if (slice_equals(cell, "#") || slice_equals(cell, "no."))
        return TITLE_INDEX;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (column_titles_has_word(cell, kinds[i].words))
            return kinds[i].title;
    return TITLE_UNKNOWN;
}

bool column_titles_is_phone(struct slice cell)
{
    return column_titles_classify(cell) == TITLE_NUMBER &&
           (!slice_has_any(cell, " _-") ||
            column_titles_has_word(cell, "phone telephone tel mobile caller telefon"));
}

bool column_titles_is_prefix(struct slice cell)
{
    return column_titles_has_word(
        cell, "prefix prefixes pr\303\244fix vorwahl pr\303\251fixe prefijo prefisso");
}
