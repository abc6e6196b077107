#include "tests/simulation/models/lost_races.h"

#include "replica/engine/block/op_payload.h"
#include "tests/simulation/broken.h"

/* Callers' requests may fill this many blocks before a denial fits. */
enum { BLOCKS_LATE_MAX = 3 };

static int64_t times(const struct idmap *map, const struct id *id)
{
    return idmap_get(map, id) < 0 ? 0 : idmap_get(map, id);
}

static int64_t increment(struct idmap *map, const struct id *id)
{
    idmap_set(map, id, (uint64_t)times(map, id) + 1);
    return times(map, id);
}

void sim_lost_races_clear(struct lost_races *races)
{
    idmap_clear(&races->responses);
    idmap_clear(&races->denied);
    idmap_clear(&races->logged);
}

void sim_lost_races_on_response(struct lost_races *races, const struct member *m,
                                const struct archived_count *count,
                                const struct msg_request *request,
                                const struct msg_response *response)
{
    struct due_denial *due = &races->due[m->index];
    const bool is_first = increment(&races->responses, &request->id) == 1;

    if (response->status == STATUS_DENIED)
        (void)increment(&races->denied, &request->id);
    if (count == NULL)
        return;
    if (due->stream != count->block->stream || times(&races->logged, &due->request) > 0 ||
        wal_room(node_wal(m->process)) < BLOCK_MAX)
        due->by_block = 0;
    if (due->by_block != 0 && count->block->number > due->by_block)
        broken("a count has lost the race for a max, and the log does not say so");
    if (due->by_block == 0 && is_first && response->status == STATUS_DENIED &&
        !response->repeat && wal_room(node_wal(m->process)) >= BLOCK_MAX)
        *due = (struct due_denial){request->id, count->block->stream,
                                   core_position(node_core(m->process)).number + 1 +
                                       BLOCKS_LATE_MAX};
}

void sim_lost_races_on_op(struct lost_races *races, const struct cluster *c,
                          const struct op *op)
{
    const struct archived_count *count;
    struct denial denial;
    int64_t counts = 0;

    if (!denial_read(op, &denial))
        return;
    if (times(&races->denied, &op->id) == 0)
        broken("the log has the denial of a count that was not denied");
    for (int64_t i = archive_counted(c->archive, &op->id); i >= 0; i = count->before) {
        struct block_head block;

        count = archive_count_at(c->archive, i);
        counts += block_peek_head(count->block->bytes, count->block->len, &block) &&
                  block.stamp_ms == denial.counted_ms && count->value == denial.amount;
    }
    if (counts == 0)
        broken("a denial has another time or amount than its count");
    if (increment(&races->logged, &op->id) > 1 &&
        archive_count_at(c->archive, archive_counted(c->archive, &op->id))->before < 0)
        broken("the log has two denials of one count");
}
