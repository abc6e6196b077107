<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Saves the module's settings. Credit, locks, allowances and bills are in the node, which has its own backup. */
class Backup extends \FreePBX\modules\Backup\BackupBase
{
    /**
     * @param string $id
     * @param string $transaction
     */
    public function runBackup($id, $transaction): void
    {
        $this->addConfigs($this->FreePBX->Tally->pbx()->export());
    }
}
