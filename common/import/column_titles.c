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

/* A listed word that ends in a star stands for all words that start with it. */
static bool has_word(const char *words, const char *word, size_t len)
{
    size_t known_len;

    for (const char *at = words; *at != '\0'; at += known_len + (at[known_len] == ' ')) {
        known_len = strcspn(at, " ");
        if (at[known_len - 1] == '*'
                ? len >= known_len - 1 && strncasecmp(at, word, known_len - 1) == 0
                : known_len == len && strncasecmp(at, word, len) == 0)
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

/* Removes the first word from *text and returns it. It is empty if there is none. */
static struct slice take_word(struct slice *text)
{
    struct slice word;

    while (text->len > 0 && !is_letter(text->at[0]))
        *text = slice_from(*text, 1);
    word = (struct slice){text->at, 0};
    while (word.len < text->len && is_letter(word.at[word.len]))
        word.len++;
    *text = slice_from(*text, word.len);
    return word;
}

bool column_titles_has_word(struct slice text, const char *words)
{
    for (struct slice word; (word = take_word(&text)).len > 0;)
        if (has_word(words, word.at, word.len))
            return true;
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

static const char expiry_words[] =
    "until till expir* ends ablauf* bis caducidad scadenza";

/* Google Contacts calls its columns "Phone 1 - Value" and "E-mail 1 - Value". */
static struct slice without_value_suffix(struct slice cell)
{
    static const char suffix[] = " - Value";
    const size_t len = cell.len > strlen(suffix) ? cell.len - strlen(suffix) : 0;

    if (len > 0 && is_digit(cell.at[len - 1]) &&
        slice_equals(slice_from(cell, len), suffix))
        cell.len = len;
    return cell;
}

enum column_title column_titles_classify(struct slice cell)
{
    /* The first match wins: "Caller name" is a name, and "Caller ID" a number. */
    static const struct {
        enum column_title title;
        const char *words;
    } kinds[] = {
        {TITLE_EXPIRY, expiry_words},
        {TITLE_ADDED,
         "added created updated modified changed since seen reported timestamp "
         "angelegt eingetragen erstellt hinzugef\303\274gt seit"},
        {TITLE_NAME, "name* firstname lastname surname fullname cidname callername "
                     "company vorname nachname firma nom nombre nome naam"},
        {TITLE_DESCRIPTION,
         "descri* reason label beschreibung bezeichnung grund moti* raison"},
        {TITLE_REMARK, "comment* note* remark* bemerkung kommentar notiz"},
        {TITLE_VALUE, "value target destination forward wert ziel* valeur valor* waarde"},
        {TITLE_NUMBER,
         "num* n\303\272mero phone* tel* t\303\251l* mobil* cell caller* cid cli ani msisdn "
         "prefix rufnummer* handy anrufer"},
        {TITLE_EXTENSION, "ext exten* durchwahl nebenstelle"},
        {TITLE_OTHER,
         "account agent category code count country customer date email language pin queue room "
         "source status type user* voucher benutzer datum kunde"},
        {TITLE_INDEX, "id index nr row"},
    };

    if (slice_equals(cell, "key") || slice_equals(cell, "of") ||
        slice_equals(cell, "schl\303\274ssel"))
        return TITLE_KEY;
    if (slice_equals(cell, "#") || slice_equals(cell, "no."))
        return TITLE_INDEX;
    cell = without_value_suffix(cell);
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (column_titles_has_word(cell, kinds[i].words))
            return kinds[i].title;
    return TITLE_UNKNOWN;
}

bool column_titles_is_about_note(struct slice cell, const char *name,
                                 const char *key_title)
{
    enum { PARTICLE_MAX = 2 }; /* "at", "on", "de", but not the "CC" of "CC expiry" */
    static const char words[] =
        "valid* g\303\274ltig activ* aktiv block* ban banned sperre gesperrt forward* "
        "listed blacklist* whitelist* allowed dnc vip away end dat* fecha time* utc";
    const char *start = cell.at;

    for (struct slice word; (word = take_word(&cell)).len > 0;) {
        const bool is_name =
            slice_equals(word, key_title) || (name != NULL && slice_equals(word, name));

        if ((word.len > PARTICLE_MAX || word.at == start) && !is_name &&
            !has_word(expiry_words, word.at, word.len) &&
            !has_word(words, word.at, word.len))
            return false;
    }
    return true;
}

bool column_titles_is_phone(struct slice cell)
{
    return column_titles_classify(cell) == TITLE_NUMBER &&
           (!slice_has_any(cell, " _-") ||
            column_titles_has_word(cell, "phone tel* mobile caller"));
}

bool column_titles_is_prefix(struct slice cell)
{
    return column_titles_has_word(cell, "prefi* pr\303\244fix vorwahl pr\303\251fixe");
}
