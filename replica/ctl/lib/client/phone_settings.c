#include "replica/ctl/lib/client/phone_settings.h"

#include "common/base/oom.h"
#include "common/rules/phone_setting.h"
#include "common/rules/stay_note.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

struct collector {
    json_t *items;
    const struct allowance_spec *allowance; /* the one that is being listed */
};

static struct msg_text value_of(const json_t *note)
{
    return phone_text(json_get_text(note, "value", ""));
}

/* Takes over `item`. */
static bool add_item(struct collector *c, const json_t *note, json_t *item)
{
    oom_check(json_array_append_new(c->items, item) == 0 &&
              json_object_set_new(item, "phone",
                                  json_string(json_get_text(note, "of", ""))) == 0);
    return true;
}

static bool add_lock(void *arg, const json_t *note)
{
    return phone_setting_parse(value_of(note)).state != SETTING_ON ||
           add_item(arg, note, json_pack("{s:s}", "kind", "lock"));
}

static bool add_allowance(void *arg, const json_t *note)
{
    struct collector *c = arg;
    const struct phone_setting setting = phone_setting_parse(value_of(note));
    const struct slice max = phone_note_field(value_of(note), "");

    return !phone_setting_is_allowance(&setting) ||
           add_item(c, note,
                    json_pack("{s:s, s:s, s:s, s:s%}", "kind", "allowance", "quota",
                              c->allowance->quota, "option", c->allowance->option, "max",
                              max.at, max.len));
}

static bool add_stay(void *arg, const json_t *note)
{
    const struct stay_note stay = stay_note_parse(value_of(note));
    const json_int_t since_ms = (json_int_t)stay_note_open_ms(&stay);

    return since_ms == 0 ||
           add_item(arg, note,
                    json_pack("{s:s, s:I}", "kind", "stay", "since_ms", since_ms));
}

static bool collect(struct ctl *ctl, enum phone_note note, listing_fn *add,
                    struct collector *c)
{
    return listing_each(ctl, "notes", phone_note_names[note], add, c) == CTL_OK;
}

json_t *ctl_list_phone_settings(struct ctl *ctl)
{
    json_auto_t *items = json_array();
    struct collector c = {.items = items};
    bool ok = collect(ctl, PHONE_NOTE_LOCK, add_lock, &c);

    for (c.allowance = allowance_specs; ok && c.allowance < allowance_specs + ALLOWANCES;
         c.allowance++)
        ok = collect(ctl, c.allowance->note, add_allowance, &c);
    return ok && collect(ctl, PHONE_NOTE_STAY, add_stay, &c) ? json_incref(items) : NULL;
}
