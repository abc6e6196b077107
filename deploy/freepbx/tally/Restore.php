<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

class Restore extends \FreePBX\modules\Backup\RestoreBase
{
    /** FreePBX's version uninstalls the module, which would take its destinations out of the restored routes. */
    public function reset(): void
    {
    }

    public function runRestore(): void
    {
        $this->FreePBX->Tally->pbx()->restore($this->getConfigs());
    }
}
