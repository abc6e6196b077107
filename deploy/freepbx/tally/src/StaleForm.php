<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The stored values have changed since the form was opened, so the next page shows those instead of the input. */
class StaleForm extends Failure
{
}
