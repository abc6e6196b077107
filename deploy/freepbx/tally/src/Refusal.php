<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The node has refused a request. */
class Refusal extends Failure
{
    /** The problem's stable identifier, such as call_in_progress. */
    public string $type;

    /** @param array $problem The response's body. */
    public function __construct(array $problem)
    {
        parent::__construct(isset($problem['cause']) ? Text::sentences($problem['cause'], $problem['remedy'])
            : "The node responded: $problem[detail].");
        $this->type = $problem['type'] ?? '';
    }
}
