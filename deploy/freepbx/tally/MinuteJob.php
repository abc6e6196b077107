<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;

/** Does the module's background work, except for `tallyctl doctor`. */
class MinuteJob implements \FreePBX\Job\TaskInterface
{
    public static function run(InputInterface $input, OutputInterface $output): bool
    {
        \FreePBX::Tally()->runEveryMinute();
        return true;
    }
}
