#include "tests/simulation/node/lone_node.h"

#include <sodium.h>

#include "tests/simulation/fastcrypto.h"
#include "tests/simulation/rng.h"

enum { CHECKPOINT_MS = 3600 * 1000 };

static struct rng random_source;

static void random_bytes(void *to, size_t len)
{
    rng_bytes(&random_source, to, len);
}

static void ignore_write(void *arg, const struct simfile *file, uint64_t offset,
                         const void *bytes, size_t len)
{
    (void)arg, (void)file, (void)offset, (void)bytes, (void)len;
}

static void ignore_file(void *arg, const struct simfile *file)
{
    (void)arg, (void)file;
}

static void ignore_make(void *arg, uint64_t takes_ms)
{
    (void)arg, (void)takes_ms;
}

struct disk *lone_node_disk(uint64_t seed, struct simdisk **disk)
{
    static const struct simdisk_watch watch = {.writes = ignore_write,
                                               .synced = ignore_file,
                                               .removes = ignore_file,
                                               .make_begins = ignore_make};

    *disk = simdisk_new(seed, &watch);
    simdisk_keep_renamed(*disk);
    return simdisk_interface(*disk);
}

struct node_config lone_node_config(uint64_t seed, uint64_t keep_ms,
                                    struct simdisk **disk)
{
    struct node_config config = {.core = {.crypto = &crypto_fast,
                                          .node_name = "node",
                                          .items_max = LONE_NODE_ITEMS_MAX,
                                          .requests = 1024,
                                          .quota_ids_ms = 1000,
                                          .retained_min = 1},
                                 .segment_bytes = WAL_SEGMENT_MIN,
                                 .checkpoint_bytes = WAL_SEGMENT_MIN,
                                 .checkpoint_ms = CHECKPOINT_MS,
                                 .keep = {.max_bytes = UINT64_C(2) * WAL_SEGMENT_MIN,
                                          .max_age_ms = keep_ms,
                                          .erase = true},
                                 .clock_hold_ms = CLOCK_GUARD_HOLD_MS,
                                 .random = random_bytes};
    uint8_t key_seed[crypto_sign_SEEDBYTES];

    rng_seed(&random_source, seed, 24);
    config.disk = lone_node_disk(seed, disk);
    random_bytes(key_seed, sizeof key_seed);
    crypto_sign_seed_keypair(config.core.key.public.byte, config.core.key.secret,
                             key_seed);
    random_bytes(&config.core.cluster, sizeof config.core.cluster);
    return config;
}
