#include "replica/core/votes/voters.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A table that cannot grow must not end the process behind our back: no memory is reported. */
#define HASH_NONFATAL_OOM 1
#include <uthash.h>

#include "common/text/name.h"
#include "replica/tables/digest.h"

/* Votes stand in pages, in the order of voter and origin. All voters of a page begin with the same `bits` bits, and the
 * table has a place for each beginning. A page that is full becomes two; so nothing ever moves but one page, and nobody
 * waits for a table that grows. A snapshot keeps the pages of its moment: who changes one of them copies it first. */
enum {
    PAGE_VOTES = 256, /* at most, but in pages of PAGE_BITS_MAX */
    PAGE_BITS_MAX = 24,
    GROW_MIN = 8,    /* votes that a page gets room for at a time, */
    GROW_SHARE = 16, /* or this share of what it has */
    EPOCHS_MAX = 1 << 16,
    VOTE_MAX =
        ID_BYTES + 8 + 1 + 1 + 4 * 10, /* bytes of an encoded one, without a name */
    VOTE_MIN = ID_BYTES + 8 + 1,
    STAMP_BITS = 48,
    VALUE_BITS = 40,
};
/* Macros, since gcc does not see without optimisation that a constant of C leaves room. */
#define VALUE_MASK ((UINT64_C(1) << VALUE_BITS) - 1)
#define STAMP_MAX  ((UINT64_C(1) << STAMP_BITS) - 1)
static const int64_t value_max = INT64_C(1) << 31;

/* In an encoded vote: what is known of it. */
enum { BIT_COUNTED = 1, BIT_FINAL = 2, BIT_OUT = 4, BITS_END = 8 };

/* A counter that somebody has voted for. */
struct choice {
    UT_hash_handle hh;
    uint8_t len;
    char name[];
};

/* A million of them are to fit into 64 MiB. */
struct kept {
    struct id voter;
    uint64_t origin;
    const struct choice *choice; /* NULL: it is not counted here yet */
    int64_t number;
    uint64_t stamp_ms : STAMP_BITS;
    uint64_t epoch : 16;         /* its place in voters.epochs */
    uint64_t value : VALUE_BITS; /* the lowest bits of it */
    uint64_t final : 1, out : 1;
};

struct page {
    uint32_t count, size, users;
    unsigned bits;
    struct kept vote[];
};

struct voters {
    void (*hash)(struct hash *, const void *, size_t);
    struct page **table; /* 2^bits places; NULL: no voter begins like that */
    unsigned bits;
    size_t count;
    struct choice *choices; /* by name */
    size_t name_bytes;      /* of all votes' choices */
    uint64_t *epochs;       /* each once; the first is 0 */
    size_t epoch_count, epoch_size;
    struct digest digest;
    size_t cleared;      /* places of the table whose pages were freed */
    struct page **spare; /* room for the pages of the next snapshot */
    struct {
        struct page **pages; /* NULL: none is under way */
        size_t count, next;  /* of these */
        uint32_t vote;       /* the next one in the next page */
        size_t votes;
        bool begun;
    } snapshot;
    struct {
        uint64_t left;
        struct id voter; /* the last one */
        uint64_t origin;
    } decoding;
};

struct voters *voters_new(void (*hash)(struct hash *, const void *, size_t))
{
    struct voters *v = calloc(1, sizeof *v);

    if (v == NULL)
        return NULL;
    v->hash = hash;
    v->table = calloc(1, sizeof(struct page *));
    v->spare = malloc(sizeof(struct page *));
    if (v->table == NULL || v->spare == NULL) {
        voters_free(v);
        return NULL;
    }
    return v;
}

static void page_leave(struct page *page)
{
    if (page != NULL && --page->users == 0)
        free(page);
}

/* How many places of the table lead to the page that stands in this one. */
static size_t places_of(const struct voters *v, size_t place)
{
    const struct page *page = v->table[place];

    return page != NULL ? (size_t)1 << (v->bits - page->bits) : 1;
}

static void end_snapshot(struct voters *v)
{
    for (size_t i = v->snapshot.next; i < v->snapshot.count; i++)
        page_leave(v->snapshot.pages[i]);
    if (v->spare == NULL)
        v->spare = v->snapshot.pages;
    else /* The table has grown since. */
        free(v->snapshot.pages);
    v->snapshot.pages = NULL;
    v->snapshot.count = v->snapshot.next = 0;
}

bool voters_clear(struct voters *v, size_t votes)
{
    const size_t places = (size_t)1 << v->bits;
    size_t freed = 0;

    while (v->cleared < places && freed < votes) {
        struct page *page = v->table[v->cleared];

        v->cleared += places_of(v, v->cleared);
        freed += page != NULL ? page->count : 0;
        page_leave(page);
    }
    return v->cleared == places;
}

void voters_free(struct voters *v)
{
    struct choice *choice, *next;

    if (v == NULL)
        return;
    if (v->table != NULL)
        voters_clear(v, SIZE_MAX);
    end_snapshot(v);
    HASH_ITER(hh, v->choices, choice, next)
    {
        HASH_DEL(v->choices, choice);
        free(choice);
    }
    free(v->table);
    free(v->spare);
    free(v->epochs);
    free(v);
}

size_t voters_count(const struct voters *v)
{
    return v->count;
}

/* ---- pages ---- */

static size_t place_of(const struct voters *v, const struct id *voter)
{
    uint32_t first = (uint32_t)voter->byte[0] << 24 | (uint32_t)voter->byte[1] << 16 |
                     (uint32_t)voter->byte[2] << 8 | voter->byte[3];

    return v->bits > 0 ? first >> (32 - v->bits) : 0;
}

static bool has_bit(const struct id *voter, unsigned bit)
{
    return (voter->byte[bit / 8] >> (7 - bit % 8) & 1) != 0;
}

static int vote_order(const struct kept *a, const struct id *voter, uint64_t origin)
{
    int order = memcmp(a->voter.byte, voter->byte, sizeof voter->byte);

    return order != 0 ? order : (a->origin > origin) - (a->origin < origin);
}

/* Of the first vote that is not before this one. */
static uint32_t index_of(const struct page *page, const struct id *voter, uint64_t origin)
{
    uint32_t from = 0, to = page != NULL ? page->count : 0;

    while (from < to) {
        uint32_t middle = from + (to - from) / 2;

        if (vote_order(&page->vote[middle], voter, origin) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

/* With these votes, and room for more. */
static struct page *page_new(unsigned bits, const struct kept *votes, uint32_t count)
{
    uint32_t more = count / GROW_SHARE,
             size = count + (more > GROW_MIN ? more : GROW_MIN);
    struct page *page = malloc(sizeof *page + size * sizeof *votes);

    if (page == NULL)
        return NULL;
    *page = (struct page){.count = count, .size = size, .users = 1, .bits = bits};
    if (count > 0)
        memcpy(page->vote, votes, count * sizeof *votes);
    return page;
}

/* In all places that led to the page which stood there. */
static void set_pages(struct voters *v, size_t place, size_t places, struct page *page)
{
    place -= place % places;
    for (size_t i = 0; i < places; i++)
        v->table[place + i] = page;
}

static bool double_table(struct voters *v)
{
    const size_t places = (size_t)1 << v->bits;
    struct page **table = malloc(2 * places * sizeof(struct page *));
    struct page **spare = malloc(2 * places * sizeof(struct page *));

    if (table == NULL || spare == NULL) {
        free(table);
        free(spare);
        return false;
    }
    for (size_t i = 0; i < places; i++)
        table[2 * i] = table[2 * i + 1] = v->table[i];
    free(v->table);
    free(v->spare);
    v->table = table;
    v->spare = spare;
    v->bits++;
    return true;
}

static bool split(struct voters *v, const struct id *voter)
{
    struct page *page = v->table[place_of(v, voter)], *low, *high;
    uint32_t from = 0;
    size_t place, places;

    if (page->bits == v->bits && !double_table(v))
        return false;
    while (from < page->count && !has_bit(&page->vote[from].voter, page->bits))
        from++;
    low = page_new(page->bits + 1, page->vote, from);
    high = page_new(page->bits + 1, page->vote + from, page->count - from);
    if (low == NULL || high == NULL) {
        free(low);
        free(high);
        return false;
    }
    place = place_of(v, voter);
    places = places_of(v, place);
    place -= place % places;
    set_pages(v, place, places / 2, low);
    set_pages(v, place + places / 2, places / 2, high);
    page_leave(page);
    return true;
}

static bool is_full(const struct page *page)
{
    return page != NULL && page->count >= PAGE_VOTES && page->bits < PAGE_BITS_MAX;
}

/* The voter's page, for a change: a snapshot may have the old one, too. With room for one vote more. NULL without memory. */
static struct page *page_for(struct voters *v, const struct id *voter)
{
    struct page *page, *new;
    size_t place, places;

    while (is_full(v->table[place_of(v, voter)]))
        if (!split(v, voter))
            return NULL;
    place = place_of(v, voter);
    places = places_of(v, place);
    page = v->table[place];
    if (page != NULL && page->users == 1 && page->count < page->size)
        return page;
    new = page != NULL ? page_new(page->bits, page->vote, page->count)
                       : page_new(v->bits, NULL, 0);
    if (new == NULL)
        return NULL;
    set_pages(v, place, places, new);
    page_leave(page);
    return new;
}

/* ---- votes ---- */

/* The place of an epoch among those that are known. EPOCHS_MAX: there is no memory for one more. */
static size_t epoch_index(struct voters *v, uint64_t epoch)
{
    size_t size = v->epoch_size > 0 ? 2 * v->epoch_size : GROW_MIN;
    uint64_t *epochs;

    for (size_t i = v->epoch_count; i-- > 0;)
        if (v->epochs[i] == epoch)
            return i;
    if (v->epoch_count == EPOCHS_MAX)
        return EPOCHS_MAX;
    if (v->epoch_count == v->epoch_size) {
        epochs = realloc(v->epochs, size * sizeof *epochs);
        if (epochs == NULL)
            return EPOCHS_MAX;
        v->epochs = epochs;
        v->epoch_size = size;
    }
    v->epochs[v->epoch_count] = epoch;
    return v->epoch_count++;
}

static int64_t value_of(const struct kept *kept)
{
    const uint64_t sign = UINT64_C(1) << (VALUE_BITS - 1);

    return (int64_t)((kept->value ^ sign) - sign);
}

static struct vote vote_of(const struct voters *v, const struct kept *kept)
{
    return (struct vote){.voter = kept->voter,
                         .origin = kept->origin,
                         .key = kept->choice != NULL ? kept->choice->name : NULL,
                         .key_len = kept->choice != NULL ? kept->choice->len : 0,
                         .number = kept->number,
                         .stamp_ms = kept->stamp_ms,
                         .value = value_of(kept),
                         .epoch = v->epochs[kept->epoch],
                         .final = kept->final,
                         .out = kept->out};
}

static void encode_vote(const struct vote *vote, struct writer *w)
{
    write_bytes(w, vote->voter.byte, sizeof vote->voter.byte);
    write_u64(w, vote->origin);
    write_u8(w, (uint8_t)((vote->key != NULL ? BIT_COUNTED : 0) |
                          (vote->final ? BIT_FINAL : 0) | (vote->out ? BIT_OUT : 0)));
    if (vote->final || vote->key != NULL)
        write_svarint(w, vote->number);
    if (vote->key == NULL)
        return;
    write_u8(w, vote->key_len);
    write_bytes(w, vote->key, vote->key_len);
    write_svarint(w, vote->value);
    write_varint(w, vote->stamp_ms);
    write_varint(w, vote->epoch);
}

static bool is_known(const struct kept *kept)
{
    return kept->choice != NULL || kept->final || kept->out;
}

static void digest_vote(struct voters *v, const struct kept *kept, bool minus)
{
    uint8_t bytes[VOTE_MAX + NAME_MAX_BYTES];
    struct writer w = writer_of(bytes, sizeof bytes);
    const struct vote vote = vote_of(v, kept);
    struct hash hash;

    if (!is_known(kept))
        return;
    encode_vote(&vote, &w);
    v->hash(&hash, bytes, w.len);
    digest_add(&v->digest, &hash, minus);
}

/* What etcd has numbered comes first, then the oldest. */
static bool is_before(const struct kept *a, const struct kept *b)
{
    if (a->final != b->final)
        return a->final;
    if (a->stamp_ms != b->stamp_ms)
        return a->stamp_ms < b->stamp_ms;
    return a->origin < b->origin;
}

/* Which of a voter's votes holds; NULL: none does. */
static const struct kept *holder(const struct page *page, const struct id *voter)
{
    const struct kept *best = NULL;

    for (uint32_t i = index_of(page, voter, 0);
         page != NULL && i < page->count && id_equal(&page->vote[i].voter, voter); i++) {
        const struct kept *at = &page->vote[i];

        if (at->choice != NULL && !at->out && (best == NULL || is_before(at, best)))
            best = at;
    }
    return best;
}

static struct vote held(const struct voters *v, const struct id *voter)
{
    const struct kept *kept = holder(v->table[place_of(v, voter)], voter);

    return kept != NULL ? vote_of(v, kept) : (struct vote){.key = NULL};
}

/* NULL: he has none, or none is here. */
static const struct kept *any_of(const struct page *page, const struct id *voter)
{
    for (uint32_t i = index_of(page, voter, 0);
         page != NULL && i < page->count && id_equal(&page->vote[i].voter, voter); i++)
        if (page->vote[i].choice != NULL)
            return &page->vote[i];
    return NULL;
}

bool voters_find(const struct voters *v, const struct id *voter, struct vote *vote)
{
    const struct page *page = v->table[place_of(v, voter)];
    const struct kept *kept = holder(page, voter);

    if (kept == NULL)
        kept = any_of(page, voter);
    *vote = kept != NULL ? vote_of(v, kept) : (struct vote){.key = NULL};
    return kept != NULL;
}

bool voters_has(const struct voters *v, const struct id *voter)
{
    const struct page *page = v->table[place_of(v, voter)];
    uint32_t i = index_of(page, voter, 0);

    return page != NULL && i < page->count && id_equal(&page->vote[i].voter, voter);
}

/* The vote from there, which is made if need be: then nothing is known of it. NULL without memory. */
static struct kept *kept_for(struct voters *v, const struct id *voter, uint64_t origin)
{
    struct page *page = page_for(v, voter);
    size_t epoch = epoch_index(v, 0);
    struct kept *kept;

    if (page == NULL || epoch == EPOCHS_MAX)
        return NULL;
    kept = &page->vote[index_of(page, voter, origin)];
    if (kept < page->vote + page->count && vote_order(kept, voter, origin) == 0)
        return kept;
    memmove(kept + 1, kept, (size_t)(page->vote + page->count - kept) * sizeof *kept);
    *kept = (struct kept){.voter = *voter, .origin = origin, .epoch = (uint16_t)epoch};
    page->count++;
    v->count++;
    return kept;
}

/* Of what held before, and what does now. */
static struct vote_change change_of(const struct vote *before, const struct vote *after)
{
    if (before->key != NULL && after->key != NULL && before->origin == after->origin)
        return (struct vote_change){.less.key = NULL};
    return (struct vote_change){.less = *before, .more = *after};
}

/* NULL without memory. */
static struct choice *choice_of(struct voters *v, const struct vote *vote)
{
    struct choice *choice;

    HASH_FIND(hh, v->choices, vote->key, vote->key_len, choice);
    if (choice != NULL)
        return choice;
    choice = calloc(1, sizeof *choice + vote->key_len + 1);
    if (choice == NULL)
        return NULL;
    choice->len = vote->key_len;
    memcpy(choice->name, vote->key, vote->key_len);
    HASH_ADD_KEYPTR(hh, v->choices, choice->name, choice->len, choice);
    if (choice->hh.tbl != NULL)
        return choice;
    free(choice);
    return NULL;
}

/* False without memory. */
static bool count(struct voters *v, struct kept *kept, const struct vote *vote)
{
    const struct choice *choice = choice_of(v, vote);
    size_t epoch = epoch_index(v, vote->epoch);

    if (choice == NULL || epoch == EPOCHS_MAX)
        return false;
    kept->choice = choice;
    v->name_bytes += choice->len;
    kept->value = (uint64_t)vote->value & VALUE_MASK;
    kept->stamp_ms =
        (vote->stamp_ms < STAMP_MAX ? vote->stamp_ms : STAMP_MAX) & STAMP_MAX;
    kept->epoch = (uint16_t)epoch;
    if (!kept->final)
        kept->number = vote->number;
    return true;
}

bool voters_add(struct voters *v, const struct vote *vote, struct vote_change *change)
{
    const struct vote before = held(v, &vote->voter);
    struct kept *kept = kept_for(v, &vote->voter, vote->origin);
    struct vote after;
    bool counted;

    *change = (struct vote_change){.less = *vote};
    if (kept == NULL || kept->choice != NULL)
        return kept != NULL; /* The stream has counted this voter before. */
    digest_vote(v, kept, true);
    counted = count(v, kept, vote);
    digest_vote(v, kept, false);
    after = held(v, &vote->voter);
    if (after.key != NULL && after.origin == vote->origin)
        change->less = before;
    return counted;
}

bool voters_out(struct voters *v, const struct id *voter, uint64_t origin,
                const struct first *first, struct vote_change *change)
{
    const struct vote before = held(v, voter);
    struct kept *kept = kept_for(v, voter, origin);
    struct vote after;

    if (kept == NULL)
        return false;
    digest_vote(v, kept, true);
    kept->out = true;
    kept->final = first->known;
    if (first->known)
        kept->number = first->number;
    digest_vote(v, kept, false);
    after = held(v, voter);
    *change = change_of(&before, &after);
    return true;
}

bool voters_number(struct voters *v, const struct id *voter, uint64_t origin,
                   int64_t number, struct vote_change *change)
{
    const struct vote before = held(v, voter);
    struct kept *kept = kept_for(v, voter, origin);
    struct vote after;

    if (kept == NULL)
        return false;
    digest_vote(v, kept, true);
    kept->final = true;
    kept->number = number;
    digest_vote(v, kept, false);
    after = held(v, voter);
    *change = change_of(&before, &after);
    return true;
}

static bool is_of(const struct kept *kept, const uint8_t vote[ID_VOTE_BYTES])
{
    return memcmp(kept->voter.byte + ID_BYTES - ID_VOTE_BYTES, vote, ID_VOTE_BYTES) == 0;
}

/* Returns how many votes of that kind the page has, or SIZE_MAX: no memory. */
static size_t tell_void(const struct voters *v, const struct page *page,
                        const uint8_t vote[ID_VOTE_BYTES], voters_void_fn *fn, void *arg)
{
    size_t found = 0;

    for (uint32_t i = 0; i < page->count; i++) {
        const struct kept *kept = &page->vote[i];
        const struct vote one = vote_of(v, kept);

        if (!is_of(kept, vote))
            continue;
        found++;
        if (kept->choice != NULL && holder(page, &kept->voter) != kept && !fn(arg, &one))
            return SIZE_MAX;
    }
    return found;
}

/* False without memory. */
static bool drop(struct voters *v, size_t place, const uint8_t vote[ID_VOTE_BYTES])
{
    struct page *old = v->table[place],
                *page = page_new(old->bits, old->vote, old->count);

    if (page == NULL)
        return false;
    page->count = 0;
    for (uint32_t i = 0; i < old->count; i++) {
        const struct kept *kept = &old->vote[i];

        if (!is_of(kept, vote)) {
            page->vote[page->count++] = *kept;
            continue;
        }
        digest_vote(v, kept, true);
        v->name_bytes -= kept->choice != NULL ? kept->choice->len : 0;
        v->count--;
    }
    set_pages(v, place, places_of(v, place), page);
    page_leave(old);
    return true;
}

bool voters_forget(struct voters *v, const uint8_t vote[ID_VOTE_BYTES], bool look,
                   voters_void_fn *fn, void *arg)
{
    for (size_t i = 0; i < (size_t)1 << v->bits; i += places_of(v, i)) {
        size_t found = v->table[i] != NULL ? tell_void(v, v->table[i], vote, fn, arg) : 0;

        if (found == SIZE_MAX || (found > 0 && !look && !drop(v, i, vote)))
            return false;
    }
    return true;
}

void voters_digest(const struct voters *v, struct hash *digest)
{
    *digest = digest_bytes(&v->digest);
}

/* ---- encoding ---- */

size_t voters_encoded_max(const struct voters *v)
{
    return 10 + v->count * VOTE_MAX + v->name_bytes;
}

void voters_snapshot_begin(struct voters *v)
{
    const size_t places = (size_t)1 << v->bits;

    assert(v->snapshot.pages == NULL);
    v->snapshot.pages = v->spare;
    v->spare = NULL;
    for (size_t i = 0; i < places; i += places_of(v, i)) {
        if (v->table[i] == NULL)
            continue;
        v->table[i]->users++;
        v->snapshot.pages[v->snapshot.count++] = v->table[i];
    }
    v->snapshot.votes = v->count;
    v->snapshot.vote = 0;
    v->snapshot.begun = false;
}

/* At most so many votes of the next page. Returns how many. */
static size_t encode_page(struct voters *v, struct writer *w, size_t votes)
{
    struct page *page = v->snapshot.pages[v->snapshot.next];
    size_t encoded = 0;

    for (; v->snapshot.vote < page->count && encoded < votes; encoded++) {
        const struct vote vote = vote_of(v, &page->vote[v->snapshot.vote++]);

        encode_vote(&vote, w);
    }
    if (v->snapshot.vote == page->count) {
        page_leave(page);
        v->snapshot.next++;
        v->snapshot.vote = 0;
    }
    return encoded;
}

void voters_encode(const struct voters *v, struct writer *w)
{
    write_varint(w, v->count);
    for (size_t i = 0; i < (size_t)1 << v->bits; i += places_of(v, i)) {
        const struct page *page = v->table[i];

        for (uint32_t j = 0; page != NULL && j < page->count; j++) {
            const struct vote vote = vote_of(v, &page->vote[j]);

            encode_vote(&vote, w);
        }
    }
}

bool voters_snapshot_step(struct voters *v, struct writer *w, size_t votes)
{
    assert(v->snapshot.pages != NULL);
    if (!v->snapshot.begun)
        write_varint(w, v->snapshot.votes);
    v->snapshot.begun = true;
    while (v->snapshot.next < v->snapshot.count && votes > 0)
        votes -= encode_page(v, w, votes);
    if (v->snapshot.next < v->snapshot.count)
        return false;
    end_snapshot(v);
    return true;
}

enum err voters_decode_begin(struct voters *v, struct reader *r)
{
    v->decoding.left = read_varint(r);
    return r->bad || v->decoding.left > r->left / VOTE_MIN ? ERR_MALFORMED : ERR_OK;
}

static enum err decode_count(struct vote *vote, struct reader *r)
{
    vote->key_len = read_u8(r);
    vote->key = (const char *)read_bytes(r, vote->key_len);
    vote->value = read_svarint(r);
    vote->stamp_ms = read_varint(r);
    vote->epoch = read_varint(r);
    return !r->bad && name_valid(vote->key, vote->key_len) && vote->value <= value_max &&
                   vote->value >= -value_max && vote->stamp_ms <= STAMP_MAX
               ? ERR_OK
               : ERR_MALFORMED;
}

static enum err decode_vote(struct vote *vote, struct reader *r)
{
    uint8_t bits;

    read_copy(r, vote->voter.byte, sizeof vote->voter.byte);
    vote->origin = read_u64(r);
    bits = read_u8(r);
    vote->final = (bits & BIT_FINAL) != 0;
    vote->out = (bits & BIT_OUT) != 0;
    if (r->bad || bits == 0 || bits >= BITS_END)
        return ERR_MALFORMED;
    if ((bits & (BIT_COUNTED | BIT_FINAL)) != 0)
        vote->number = read_svarint(r);
    if ((bits & BIT_COUNTED) != 0)
        return decode_count(vote, r);
    return r->bad ? ERR_MALFORMED : ERR_OK;
}

static enum err put_decoded(struct voters *v, const struct vote *vote)
{
    struct kept *kept = kept_for(v, &vote->voter, vote->origin);

    if (kept == NULL || (vote->key != NULL && !count(v, kept, vote)))
        return ERR_MEMORY;
    kept->number = vote->number;
    kept->final = vote->final;
    kept->out = vote->out;
    digest_vote(v, kept, false);
    return ERR_OK;
}

/* In their order, each once. */
static bool comes_next(struct voters *v, const struct vote *vote)
{
    const struct kept last = {.voter = v->decoding.voter, .origin = v->decoding.origin};

    if (v->count > 0 && vote_order(&last, &vote->voter, vote->origin) >= 0)
        return false;
    v->decoding.voter = vote->voter;
    v->decoding.origin = vote->origin;
    return true;
}

enum err voters_decode_step(struct voters *v, struct reader *r, size_t votes)
{
    enum err err = ERR_OK;

    for (; v->decoding.left > 0 && votes > 0 && err == ERR_OK; votes--) {
        struct vote vote = {.key = NULL};

        err = decode_vote(&vote, r);
        if (err == ERR_OK)
            err = comes_next(v, &vote) ? put_decoded(v, &vote) : ERR_MALFORMED;
        v->decoding.left--;
    }
    return err == ERR_OK && v->decoding.left > 0 ? ERR_AGAIN : err;
}
