/* tests/support/programs/outdated_read_level.c: Makes a tallyd advertise the read level of a release
 * that its peers refuse. */
#include "replica/engine/block/op.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
uint8_t __wrap_component_read_level(void);

uint8_t __wrap_component_read_level(void)
{
    return READS_OLDEST - 1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
