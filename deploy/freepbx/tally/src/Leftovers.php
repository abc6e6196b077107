<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Tells what a deleted extension has left in the node from what its successor with that number has got since. */
class Leftovers
{
    /** The time of each phone's last deletion, and whether it may have had credit or debt then. */
    public const GROUP = 'deleted';

    private object $store;

    public function __construct(Pbx $pbx)
    {
        $this->store = $pbx->store;
    }

    public function recordDeletion(Phone $phone): void
    {
        try {
            $hadCredit = $phone->credit() !== 0;
        } catch (Failure $failure) {
            $hadCredit = true;
        }
        $deletion = ['time_ms' => (int) (microtime(true) * 1000), 'had_credit' => $hadCredit];
        $this->store->setConfig($phone->name, $deletion, self::GROUP);
    }

    /** @return string[] The parts of Phone::describe() that date from before the deletion. */
    public function of(Phone $phone): array
    {
        $deletion = $this->store->getConfig($phone->name, self::GROUP);
        if (!$deletion) {
            return [];
        }
        // A check-out settles the credit.
        $times = $phone->locks() + ['minutes' => $phone->allowance()['since_ms'] ?? 0]
            + ($deletion['had_credit'] ? ['credit' => $phone->state()['stay']['since_ms'] ?? 0] : []);
        $older = array_filter($times, fn (int $timeMs) => $timeMs <= $deletion['time_ms']);
        return array_intersect_key($phone->describe(), $older);
    }
}
