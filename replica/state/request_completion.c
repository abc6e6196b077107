#include "replica/state/request_completion.h"

uint64_t completion_to_id(struct completion *completion)
{
    return (uint64_t)(uintptr_t)completion;
}

struct completion *completion_from_id(uint64_t id)
{
    return (struct completion *)(uintptr_t)id;
}

const struct author *completion_author(uint64_t id)
{
    return completion_from_id(id)->author;
}

void completion_deliver(void *arg, uint64_t id, const struct msg_response *response)
{
    struct completion *completion = completion_from_id(id);

    (void)arg;
    completion->complete(completion, response);
}
