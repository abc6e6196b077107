<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** An expected error, such as invalid input or a node that is down. The message is a sentence for the administrator. */
class Failure extends \RuntimeException
{
}
