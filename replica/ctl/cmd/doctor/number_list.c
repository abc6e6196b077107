/* replica/ctl/cmd/doctor/number_list.c: Checks that calls can match a list of phone numbers. */
#include "common/base/advice.h"
#include "common/text/name.h"
#include "common/text/phone.h"
#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

/* Without `country`, an international number is stored as its digits, and a prefix keeps
 * its form. */
static bool is_international(const char *key, unsigned country)
{
    (void)country;
    return key[0] == '+' || strncmp(key, "00", 2) == 0 ||
           (key[strspn(key, "0123456789")] == '\0' && phone_may_be_international(key));
}

/* Entries such as 0900* and 01805* are whole area codes, which no local number reaches. */
static bool may_be_local(const char *key, unsigned country)
{
    enum { AREA_CODE_MAX = 4 };
    char prefix[PHONE_SPELLING_SIZE], number[PHONE_SPELLING_SIZE],
        national[PHONE_SPELLING_SIZE];
    const size_t len = strcspn(key, "*");

    if (key[len] == '\0' ? phone_parse(key, len, country, number) != PHONE_NUMBER
                         : !phone_parse_prefix(key, len, country, prefix) ||
                               !phone_prefix_international(prefix, country, number))
        return false;
    return phone_national(number, country, national) &&
           strlen(national) - (national[0] == '0') > AREA_CODE_MAX;
}

unsigned doctor_country(const struct doctor *d)
{
    if (d->status == NULL)
        return d->conf != NULL ? (unsigned)d->conf->country : 0;
    return ctl_status_country(d->status);
}

/* Searches for a key that passes `test`. If that is NULL, it only sets *is_empty. Unlike
 * listing_each(), this prints no error if the node cannot list its notes. Returns false in that case. */
static bool find_key(struct doctor *d, const char *name,
                     bool (*test)(const char *key, unsigned country), bool *is_empty,
                     bool *found)
{
    const unsigned country = doctor_country(d);
    json_auto_t *page = NULL;

    *is_empty = true;
    *found = false;
    do {
        json_t *request = listing_request("notes", name, page);
        const json_t *note;
        size_t i;

        json_decrefp(&page);
        (void)ctl_node_try_request(&d->ctl->node, request, CTL_TIMEOUT_MS, &page);
        json_array_foreach(json_object_get(page, "notes"), i, note)
        {
            *is_empty = false;
            *found =
                *found || (test != NULL && test(json_get_text(note, "of", ""), country));
        }
    } while (!*found && (*is_empty || test != NULL) && json_get_true(page, "more"));
    return json_is_array(json_object_get(page, "notes"));
}

bool doctor_can_list(struct doctor *d, const char *name)
{
    bool is_empty, found;

    return d->status != NULL && find_key(d, name, NULL, &is_empty, &found);
}

bool doctor_number_list(struct doctor *d, const char *check, const char *name)
{
    bool is_empty, found;

    if (d->status == NULL ||
        !find_key(d, name, doctor_country(d) == 0 ? is_international : NULL, &is_empty,
                  &found))
        return true;
    if (found)
        doctor_say(
            d, check,
            ADVICE(
                "set country in [node] of tally.conf to your calling code, such as 49, and run: ",
                RELOAD, ""),
            "the list %s has international numbers, which match no number in national format, because country is not set",
            name);
    return !is_empty;
}

bool doctor_list_may_have_local(struct doctor *d, const char *name)
{
    bool is_empty, found;

    return d->status != NULL && find_key(d, name, may_be_local, &is_empty, &found) &&
           found;
}

bool doctor_list_matches(struct doctor *d, const char *name, const char *number)
{
    json_auto_t *page = NULL;
    json_t *request;

    if (d->status == NULL)
        return false;
    request = listing_request("notes", name, NULL);
    json_object_set_new(request, "of", json_string(number));
    (void)ctl_node_try_request(&d->ctl->node, request, CTL_TIMEOUT_MS, &page);
    return json_array_size(json_object_get(page, "notes")) > 0;
}
