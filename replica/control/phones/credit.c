/* replica/control/phones/credit.c: The request "credit", which adds credit to a phone, tops up its
 * allowance, or takes either back. server/api/openapi.json describes its members. It writes the same
 * correction as tallyctl add and the request "correct", so an idempotency key counts once across all.
 *
 * Two take-backs can both pass their check, at two nodes or while writes are queued. The log orders
 * them, and the later one learns from its number that it has left a debt. It then reverses itself. */
#include <stdio.h>
#include <string.h>

#include "common/request/correction.h"
#include "common/request/refusal.h"
#include "common/rules/quota_names.h"
#include "replica/control/phones/phone_request.h"
#include "replica/control/token_access.h"
#include "replica/engine/core/name_kinds.h"
#include "replica/engine/core/quota_corrections.h"
#include "replica/output/json_get.h"
#include "replica/phones/payment.h"
#include "replica/phones/phone_verdict.h"

/* in control_steps.flags */
enum { HAS_REVERSED = 1 };

struct credit {
    struct phone_request r;
    struct payment payment;
    struct msg_request correction;
    bool is_reason_cut;
    /* Why the phone cannot call, as far as the client may know, or "". */
    char obstacle[PHONE_SENTENCE_SIZE];
};

/* ---- the request ---- */

/* Returns NULL, or what is wrong with the request. */
static const char *parse(const json_t *json, struct payment *p)
{
    const char *name = json_get_text(json, "name", ""),
               *per = json_get_text(json, "per",
                                    strcmp(name, PREPAID_QUOTA) == 0 ? "none" : "month");
    const json_t *undoes = json_object_get(json, "undoes_ms"),
                 *reason = json_object_get(json, "reason");
    char period[sizeof "per=month" + 1];
    int64_t amount, undoes_ms = 0;

    if (!name_valid(name, strlen(name)))
        return "\"name\": expected the name of a quota";
    snprintf(period, sizeof period, "per=%s", per);
    p->quota = stay_quota_of(name, period);
    if (strcmp(stay_quota_period(&p->quota), p->quota.per == PER_NONE ? per : period) !=
        0)
        return "\"per\": expected none, hour, day, week or month";
    if (!phone_request_number(json_object_get(json, "amount"), &amount) || amount < 1 ||
        amount > INT32_MAX)
        return "\"amount\": expected a whole number from 1 to 2147483647. To subtract, add take_back=true";
    if (undoes != NULL && (!phone_request_number(undoes, &undoes_ms) || undoes_ms <= 0))
        return "\"undoes_ms\": expected the time of the correction to reverse";
    if (*json_get_text(json, "id", "") == '\0' && !json_get_true(json, "preview"))
        return "the header Idempotency-Key is missing: without it, a retry would count twice";
    p->amount = (int32_t)(json_get_true(json, "take_back") ? amount : -amount);
    p->undoes_ms = (uint64_t)undoes_ms;
    p->is_forced = json_get_true(json, "force");
    return reason == NULL || json_is_string(reason) ? NULL : "\"reason\": expected text";
}

/* A payment creates only the quotas of the rules, because another name may be a typo. */
static bool has_quota(const struct core *core, const struct stay_quota *quota)
{
    return !stay_quota_is_own(quota) ||
           (core_name_kinds(core, quota->name, (uint8_t)strlen(quota->name)) &
            NAME_KEYED_QUOTA) != 0;
}

static struct msg_request correction_of(const struct credit *c, int32_t amount,
                                        const char *reason)
{
    const struct msg_request get =
        phone_store_keyed(&c->r.store, (struct msg_request){.per = c->payment.quota.per});
    struct msg_request correction =
        correction_request(c->payment.quota.name, amount, reason);

    correction_set_quota(&correction, &get);
    return correction;
}

static void build_correction(struct credit *c)
{
    const struct control_view *view = c->r.view;
    const char *reason = json_get_text(c->r.json, "reason", ""),
               *key = json_get_text(c->r.json, "id", "");
    char signed_reason[TOKEN_REASON_SIZE];

    if (view->token != NULL) {
        c->is_reason_cut = !token_reason(view, c->r.json, signed_reason);
        reason = signed_reason;
    }
    c->correction = correction_of(c, c->payment.amount, reason);
    if (*key != '\0')
        correction_set_key(&c->correction,
                           view->token != NULL ? CORRECTION_HTTP : CORRECTION_TALLYCTL,
                           key);
    core_quota_choose_id(view->core, &c->correction);
}

static void format_logged_id(const struct credit *c, char text[ID_HEX + 1])
{
    const struct id id = core_quota_correction_id(c->r.store.core, &c->correction);

    id_format(&id, text);
}

/* Returns the correction that reverses a take-back. Its reason marks that as undone. */
static struct msg_request reversal_of(const struct credit *c)
{
    char id[ID_HEX + 1], author[PHONE_AUTHOR_SIZE], reason[TOKEN_REASON_SIZE],
        key[sizeof "overdraft:" + ID_HEX];
    struct msg_request reversal;

    format_logged_id(c, id);
    phone_request_author(&c->r, author);
    snprintf(reason, sizeof reason, "%s: undo of %.8s", author, id);
    snprintf(key, sizeof key, "overdraft:%s", id);
    reversal = correction_of(c, -c->payment.amount, reason);
    correction_set_key(&reversal, CORRECTION_HTTP, key);
    return reversal;
}

/* ---- the response ---- */

static json_t *refusal_json(const struct credit *c, const struct payment_refusal *refusal)
{
    const bool may_force = refusal->force_if != NULL;

    return json_pack(
        "{s:s, s:s, s:o}", "status", status_name(STATUS_DENIED), "type", refusal->type,
        "error",
        !may_force ? json_sprintf("nothing was changed: %s", refusal->message)
                   : json_sprintf("nothing was changed: %s. %s, add %s", refusal->message,
                                  refusal->force_if,
                                  c->r.view->token != NULL ? "force=true" : "--force"));
}

static json_t *warning_json(const char *type, json_t *message)
{
    return json_pack("{s:s, s:o}", "type", type, "message", message);
}

/* Adds the members that a result and a preview share. Takes over `json`. */
static json_t *with_balance(const struct credit *c, int64_t total, json_t *json)
{
    const struct payment *p = &c->payment;
    char message[PAYMENT_TEXT_SIZE];

    if (json_object_update_new(json, json_pack("{s:o, s:s, s:s, s:I, s:s}", "phone",
                                               phone_request_key_json(p->facts->key),
                                               "name", p->quota.name, "period",
                                               stay_quota_period(&p->quota), "total",
                                               (json_int_t)total, "message",
                                               payment_describe(p, total, message))) == 0)
        return json;
    json_decref(json);
    return NULL;
}

static json_t *preview_json(const struct credit *c)
{
    const bool is_repeat = core_quota_remembers(c->r.store.core, &c->correction);
    const int64_t total = payment_total(&c->payment);
    struct payment_refusal refusal;
    const bool is_refused = !is_repeat && !payment_check(&c->payment, &refusal);
    char before[PAYMENT_TEXT_SIZE];

    return with_balance(
        c, total + (is_repeat ? 0 : c->payment.amount),
        json_pack("{s:s, s:b, s:b, s:s, s:o*}", "status",
                  status_name(core_status(c->r.store.core)), "changed", false, "repeat",
                  is_repeat, "before", payment_describe(&c->payment, total, before),
                  "refusal",
                  is_refused ? warning_json(refusal.type, json_string(refusal.message))
                             : NULL));
}

static json_t *result_json(const struct credit *c)
{
    const bool is_repeat = c->r.view->about.ask.steps->count.repeat;
    json_t *warnings = json_array(), *phone = phone_request_key_json(c->r.facts.key),
           *json;
    char id[ID_HEX + 1];

    /* Credit does not help a phone that has no monthly minutes left, for example. */
    if (c->payment.amount < 0 && *c->obstacle != '\0')
        json_array_append_new(
            warnings, warning_json("cannot_call",
                                   json_sprintf("%s still cannot call: %s",
                                                json_string_value(phone), c->obstacle)));
    if (c->is_reason_cut)
        json_array_append_new(warnings,
                              warning_json("ignored", json_string(TOKEN_REASON_CUT)));
    format_logged_id(c, id);
    json = json_pack("{s:s, s:b, s:b, s:s, s:o, s:O*}", "status",
                     status_name(phone_request_status(c->r.view)), "changed", !is_repeat,
                     "repeat", is_repeat, "id", id, "time_ms",
                     control_json_u64(core_wall(c->r.store.core)), "warnings",
                     json_array_size(warnings) > 0 ? warnings : NULL);
    json_decref(warnings);
    json_decref(phone);
    return with_balance(c, payment_total(&c->payment), json);
}

/* ---- steps ---- */

/* A retry skips the checks, which its first attempt may now make fail. It is still submitted: the
 * core compares its amount, and confirms the first attempt. */
static json_t *begin(const struct credit *c)
{
    struct payment_refusal refusal;

    if (!core_quota_remembers(c->r.store.core, &c->correction) &&
        !payment_check(&c->payment, &refusal))
        return refusal_json(c, &refusal);
    return phone_request_write(&c->r, &c->correction);
}

static json_t *finish(const struct credit *c)
{
    struct control_steps *steps = c->r.view->about.ask.steps;
    const struct msg_request reversal = reversal_of(c);
    struct payment_refusal refusal;

    if ((steps->flags & HAS_REVERSED) != 0 ||
        core_quota_remembers(c->r.store.core, &reversal))
        return phone_request_conflict(
            "overtaken",
            "nothing was changed: a call or another take-back has used this credit at the same moment. Check the balance, and use a new id to try again");
    if (steps->count.repeat ||
        payment_check_debt(&c->payment, steps->count.number - c->payment.amount,
                           &refusal))
        return result_json(c);
    steps->flags |= HAS_REVERSED;
    return phone_request_write(&c->r, &reversal);
}

static void find_obstacle(struct credit *c)
{
    const struct phone_verdict verdict =
        phone_verdict_of(&c->r.facts, core_wall(c->r.store.core));

    if (strcmp(verdict.state, "ok") != 0 && strcmp(verdict.state, "unknown") != 0)
        snprintf(c->obstacle, sizeof c->obstacle, "%s", verdict.summary);
}

static json_t *do_credit(const struct control_view *view, const json_t *json)
{
    const bool is_preview = json_get_true(json, "preview");
    struct credit c = {.payment = {.scope = &c.r.scope, .facts = &c.r.facts}};
    const char *invalid = parse(json, &c.payment);
    json_t *response;

    if (invalid != NULL)
        return control_invalid(invalid);
    if (!(is_preview ? phone_request_read : phone_request_step)(&c.r, view, json,
                                                                &response))
        return response;
    if (!c.payment.is_forced && c.payment.undoes_ms == 0 &&
        !has_quota(view->core, &c.payment.quota))
        return json_pack("{s:s, s:o}", "type", REFUSAL_TYPE_NOT_FOUND, "error",
                         json_sprintf("nothing was changed: no phone has counted in %s",
                                      c.payment.quota.name));
    find_obstacle(&c);
    phone_request_read_all(&c.r);
    build_correction(&c);
    if (is_preview)
        return preview_json(&c);
    return view->about.ask.steps->runs == 0 ? begin(&c) : finish(&c);
}

const struct control_request control_credit_request = {
    .name = "credit",
    .handler = do_credit,
    .for_tokens = true,
    .corrects = true,
    .members = {"phone", "name", "per", "amount", "take_back", "undoes_ms", "reason",
                "id", "force", "preview"}};
