<?php

// For module.sh: prints what it needs to know about FreePBX, as NAME=VALUE.
// With the argument has-include, it exits with 0 if the custom files load extensions_tally.conf, and otherwise with 1.
// With backup-jobs, it prints advice for each of FreePBX's backup jobs that omits the module.

declare(strict_types=1);

use FreePBX\modules\Tally\BackupCheck;
use FreePBX\modules\Tally\ManualSetup;

$command = $argv[1] ?? '';
$bootstrap_settings = ['freepbx_auth' => false, 'skip_astman' => true];
$restrict_mods = true;
require '/etc/freepbx.conf';
$freepbx = FreePBX::create();
$directory = $freepbx->Config->get('ASTETCDIR');

if ($command === 'has-include') {
    require_once __DIR__ . '/tally/autoload.php';
    exit((new ManualSetup($directory))->loads(ManualSetup::MAIN_FILE) ? 0 : 1);
} elseif ($command === 'backup-jobs') {
    require_once __DIR__ . '/tally/autoload.php';
    foreach (BackupCheck::omissions($freepbx) as $sentence) {
        echo "Warning: $sentence\n";
    }
    exit;
}

$status = $freepbx->Modules->getInfo('tally')['tally']['status'] ?? MODULE_STATUS_NOTINSTALLED;
$state = [MODULE_STATUS_NOTINSTALLED => 'absent', MODULE_STATUS_ENABLED => 'enabled'][$status] ?? 'disabled';
echo "\nmodules={$freepbx->Config->get('AMPWEBROOT')}/admin/modules\nasterisk=$directory\nstate=$state\n";
if ($state === 'enabled') {
    try {
        $freepbx->Tally->pbx();
        echo "loads=yes\n";
    } catch (Throwable $error) {
        echo "The module does not load: {$error->getMessage()}\n";
    }
}
