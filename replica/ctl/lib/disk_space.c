#include "replica/ctl/lib/disk_space.h"

#include <stdio.h>

void disk_space_format(const struct free_space *space, char out[DISK_SPACE_TEXT_SIZE])
{
    char free_text[QUANTITY_TEXT_SIZE], size_text[QUANTITY_TEXT_SIZE];

    quantity_bytes(space->free, free_text);
    quantity_bytes(space->size, size_text);
    if (space->size == 0)
        snprintf(out, DISK_SPACE_TEXT_SIZE, "the file system reports no size");
    else
        snprintf(out, DISK_SPACE_TEXT_SIZE, "%s of %s free", free_text, size_text);
}
