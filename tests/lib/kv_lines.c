#include "tests/lib/kv_lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* What is left of a line. */
struct words {
    char *rest;
    bool bad;
};

static const char *next_word(struct words *words)
{
    const char *word = strtok_r(NULL, " \n", &words->rest);

    return word == NULL ? "" : word;
}

static uint64_t next_number(struct words *words)
{
    const char *word = next_word(words);
    char *end;
    uint64_t number;

    errno = 0;
    number = strtoull(word, &end, 10);
    words->bad |= errno != 0 || end == word || *end != '\0' || *word == '-';
    return number;
}

static int digit_of(char c)
{
    const char *digits = "0123456789abcdef", *found = strchr(digits, c);

    return c == '\0' || found == NULL ? -1 : (int)(found - digits);
}

/* The bytes take the place of their digits. */
static struct kv_bytes next_bytes(struct words *words)
{
    char *word = strtok_r(NULL, " \n", &words->rest);
    size_t len = 0;

    if (word != NULL && strcmp(word, "-") == 0)
        return (struct kv_bytes){"", 0};
    for (const char *at = word; at != NULL && *at != '\0'; at += 2) {
        int high = digit_of(at[0]), low = high < 0 ? -1 : digit_of(at[1]);

        if (low < 0) {
            words->bad = true;
            break;
        }
        word[len++] = (char)(high * 16 + low);
    }
    words->bad |= len == 0;
    return (struct kv_bytes){word, len};
}

static uint64_t next_lease(const struct kv_lines *lines, struct words *words)
{
    uint64_t number = next_number(words);

    return number >= 1 && number <= lines->lease_count ? lines->leases[number - 1]
                                                       : number;
}

static bool read_compare(struct words *words, const char *word,
                         struct kv_compare *compare)
{
    *compare = (struct kv_compare){.key = next_bytes(words)};
    if (strcmp(word, "at") == 0) {
        compare->test = KV_VERSION_IS;
        compare->version = next_number(words);
    } else if (strcmp(word, "is") == 0) {
        compare->test = KV_VALUE_IS;
        compare->value = next_bytes(words);
    } else {
        return false;
    }
    return !words->bad;
}

static bool read_op(const struct kv_lines *lines, struct words *words, const char *word,
                    struct kv_op *op)
{
    *op = (struct kv_op){.key = next_bytes(words)};
    if (strcmp(word, "put") == 0) {
        op->kind = KV_PUT;
        op->value = next_bytes(words);
        op->lease = next_lease(lines, words);
    } else if (strcmp(word, "get") == 0) {
        op->kind = KV_GET;
        op->revision = next_number(words);
    } else if (strcmp(word, "all") == 0) {
        op->kind = KV_GET_PREFIX;
        op->revision = next_number(words);
        op->after = next_bytes(words);
        op->limit = (uint32_t)next_number(words);
    } else if (strcmp(word, "del") == 0) {
        op->kind = KV_DELETE_PREFIX;
    } else {
        return false;
    }
    return !words->bad;
}

/* Read ops up to the word `end`. */
static bool read_ops(const struct kv_lines *lines, struct words *words, const char *end,
                     struct kv_op *ops, size_t *count)
{
    const char *word;

    for (*count = 0; strcmp(word = next_word(words), end) != 0; ++*count)
        if (*count == KV_LINES_OPS || !read_op(lines, words, word, &ops[*count]))
            return false;
    return true;
}

static bool read_txn(struct kv_lines *lines, struct words *words)
{
    struct kv_txn *txn = &lines->request.txn;
    const char *word;

    lines->request.kind = KV_TXN;
    *txn = (struct kv_txn){
        .compares = lines->compares, .then = lines->then, .otherwise = lines->otherwise};
    for (; strcmp(word = next_word(words), "then") != 0; txn->compare_count++)
        if (txn->compare_count == KV_LINES_OPS ||
            !read_compare(words, word, &lines->compares[txn->compare_count]))
            return false;
    return read_ops(lines, words, "else", lines->then, &txn->then_count) &&
           read_ops(lines, words, "", lines->otherwise, &txn->otherwise_count);
}

bool kv_lines_read(struct kv_lines *lines, char *line)
{
    struct words words = {.bad = false};
    const char *word = strtok_r(line, " \n", &words.rest);

    lines->request = (struct kv_request){.kind = KV_GRANT};
    if (word == NULL)
        return false;
    if (strcmp(word, "txn") == 0)
        return read_txn(lines, &words);
    if (strcmp(word, "members") == 0) {
        lines->request.kind = KV_MEMBERS;
        return *next_word(&words) == '\0';
    }
    if (strcmp(word, "grant") != 0)
        return false;
    lines->request.ttl_s = next_number(&words);
    return !words.bad && *next_word(&words) == '\0';
}

static void write_bytes_of(struct kv_bytes bytes, FILE *out)
{
    const unsigned char *at = bytes.bytes;

    fputc(' ', out);
    for (size_t i = 0; i < bytes.len; i++)
        fprintf(out, "%02x", at[i]);
    if (bytes.len == 0)
        fputc('-', out);
}

static void write_result(const struct kv_result *result, FILE *out)
{
    fputs(" |", out);
    for (size_t i = 0; i < result->count; i++) {
        const struct kv_pair *pair = &result->pairs[i];

        write_bytes_of(pair->key, out);
        write_bytes_of(pair->value, out);
        fprintf(out, " %ju %ju %ju", (uintmax_t)pair->create_revision,
                (uintmax_t)pair->mod_revision, (uintmax_t)pair->version);
    }
    if (result->more)
        fputs(" more", out);
}

static void write_lease(struct kv_lines *lines, const struct kv_response *answer,
                        FILE *out)
{
    if (lines->lease_count == KV_LINES_LEASES)
        abort();
    lines->leases[lines->lease_count++] = answer->lease;
    fprintf(out, "lease %ju %zu", (uintmax_t)answer->revision, lines->lease_count);
}

static bool has_id(const uint64_t *ids, size_t count, uint64_t id)
{
    for (size_t i = 0; i < count; i++)
        if (ids[i] == id)
            return true;
    return false;
}

static void write_members(struct kv_lines *lines, const struct kv_response *answer,
                          FILE *out)
{
    for (size_t i = 0; i < answer->member_count; i++) {
        if (has_id(lines->members, lines->member_count, answer->members[i]))
            continue;
        if (lines->member_count == KV_LINES_MEMBERS)
            abort();
        lines->members[lines->member_count++] = answer->members[i];
    }
    fputs("members", out);
    for (size_t i = 0; i < lines->member_count; i++)
        if (has_id(answer->members, answer->member_count, lines->members[i]))
            fprintf(out, " %zu", i + 1);
}

void kv_lines_write(struct kv_lines *lines, const struct kv_response *answer, FILE *out)
{
    static const char *const outcomes[] = {
        [KV_COMPACTED] = "compacted",      [KV_TOO_LARGE] = "too-many",
        [KV_LEASE_EXPIRED] = "lease-gone", [KV_REFUSED] = "refused",
        [KV_UNKNOWN] = "unknown",
    };

    if (answer->outcome != KV_OK) {
        fputs(outcomes[answer->outcome], out);
    } else if (lines->request.kind == KV_GRANT) {
        write_lease(lines, answer, out);
    } else if (lines->request.kind == KV_MEMBERS) {
        write_members(lines, answer, out);
    } else {
        fprintf(out, "%s %ju", answer->succeeded ? "then" : "else",
                (uintmax_t)answer->revision);
        for (size_t i = 0; i < answer->result_count; i++)
            write_result(&answer->results[i], out);
    }
    fputc('\n', out);
}
