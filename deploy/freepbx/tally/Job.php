<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;

/** Runs `tallyctl doctor` for the dashboard every 15 minutes. */
class Job implements \FreePBX\Job\TaskInterface
{
    public static function run(InputInterface $input, OutputInterface $output): bool
    {
        \FreePBX::Tally()->updateDashboard();
        return true;
    }
}
