<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Saves the module's settings, and copies of manual locks and allowances. The node has its own backup. */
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
