#include "common/import/column_titles.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "common/request/key_shape.h"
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

bool column_titles_is_one_of(struct slice text, const char *words)
{
    size_t len;

    for (const char *at = words; *at != '\0'; at += len + (at[len] == ' ')) {
        len = strcspn(at, " ");
        if (at[len - 1] == '*'
                ? text.len >= len - 1 && strncasecmp(at, text.at, len - 1) == 0
                : len == text.len && strncasecmp(at, text.at, len) == 0)
            return true;
    }
    return false;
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
        if (column_titles_is_one_of(word, words))
            return true;
    return false;
}

/* Requires a known word, because arbitrary text could be a data row with an invalid
 * total, which must be reported rather than skipped. */
bool column_titles_is_total(struct slice cell)
{
    return !slice_has_any(cell, SLICE_DIGITS) && !key_shape_is_error_value(cell) &&
           column_titles_has_word(cell, title_words);
}

bool column_titles_is_sum_label(struct slice cell)
{
    if (cell.len == 0 || column_titles_is_one_of(cell, sum_words))
        return true;
    return !name_valid(cell.at, cell.len) && column_titles_has_word(cell, sum_words);
}

/* Each title is in lower case, and has a bar on either side. */
static const char *const known_titles[] = {
    [TITLE_KEY] = "|key|of|schlüssel|",
    [TITLE_EXTENSION] =
        "|extension|extensions|ext|exten|extension number|extension no|ext no|user extension"
        "|durchwahl|nebenstelle|poste|ramal|extensión|interno|anexo|toestel|",
    [TITLE_PHONE] =
        "|phone|phone number|phonenumber|phone no|number|numbers|telephone|telephone number"
        "|tel|mobile|mobile number|mobile phone|cell|cell phone|caller|caller id|callerid"
        "|caller number|cid|cli|ani|did|msisdn|prefix|nummer|rufnummer|telefon|telefonnummer"
        "|mobil|handy|anrufer|téléphone|numéro|teléfono|telefono|número|numero|telefone"
        "|telefoon|phone 1 value|phone 2 value|",
    [TITLE_VALUE] = "|value|wert|valeur|valor|valore|waarde|",
    [TITLE_TARGET] = "|target|destination|forward|forward to|ziel|",
    [TITLE_NAME] =
        "|name|display name|full name|fullname|caller name|callername|caller id name|cidname"
        "|first name|last name|firstname|lastname|surname|employee|employee name|vorname"
        "|nachname|mitarbeiter|nom|prénom|nombre|apellido|apellidos|nome|sobrenome|cognome"
        "|naam|achternaam|",
    [TITLE_DESCRIPTION] =
        "|description|label|reason|beschreibung|bezeichnung|grund|motif|motivo|raison|",
    [TITLE_REMARK] =
        "|comment|comments|note|notes|remark|remarks|bemerkung|kommentar|notiz|",
    [TITLE_SECRET] = "|secret|password|md5secret|vmpwd|voicemail vmpwd|passwort|",
    [TITLE_EXPIRY] =
        "|until|expires|expires at|expires on|expiry|expiry date|expiry time|expiration"
        "|expiration date|end date|valid until|valid till|valid to|blocked until|gültig bis"
        "|gesperrt bis|ablauf|ablaufdatum|caducidad|scadenza|",
    [TITLE_ADDED] =
        "|added|date added|created|created at|updated|updated at|modified|since"
        "|reported|timestamp|angelegt|erstellt|seit|",
    [TITLE_INDEX] = "|id|index|no|nr|row|",
    [TITLE_OTHER] =
        "|account|agent|category|code|company|country|customer|date|department|email|e mail"
        "|pin|queue|room|user|username|voucher|benutzer|datum|firma|kunde|",
};

enum column_title column_titles_classify(struct slice cell)
{
    char title[32] = "|";
    size_t len = 1;

    for (size_t i = 0; i < cell.len; i++) {
        if (len + 2 >= sizeof title)
            return TITLE_UNKNOWN;
        if (is_letter(cell.at[i]) || is_digit(cell.at[i]))
            title[len++] = (char)tolower((unsigned char)cell.at[i]);
        else if (len > 1 && title[len - 1] != ' ')
            title[len++] = ' ';
    }
    title[len - (title[len - 1] == ' ')] = '|';
    for (enum column_title kind = TITLE_KEY; kind <= TITLE_OTHER; kind++)
        if (strstr(known_titles[kind], title) != NULL)
            return kind;
    return TITLE_UNKNOWN;
}
