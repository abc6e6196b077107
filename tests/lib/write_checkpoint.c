#include "tests/lib/write_checkpoint.h"

enum err write_checkpoint_step(struct checkpoint_draft *draft, struct disk *disk,
                               size_t items)
{
    if (checkpoint_draft_is_encoding(draft)) {
        checkpoint_draft_encode(draft, items);
    } else {
        const enum err err = disk->ops->make(disk, checkpoint_draft_piece(draft));

        checkpoint_draft_piece_done(draft, err == ERR_OK ? disk->ops->made(disk) : err);
    }
    return checkpoint_draft_result(draft);
}

enum err write_checkpoint(struct core *core, const struct checkpoint_spec *spec,
                          size_t items)
{
    struct checkpoint_draft *draft;
    enum err err = checkpoint_draft_new(core, spec, &draft);

    if (err != ERR_OK)
        return err;
    do
        err = write_checkpoint_step(draft, spec->disk, items);
    while (err == ERR_AGAIN);
    checkpoint_draft_free(draft);
    return err;
}
