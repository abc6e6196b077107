<?php

// For the fuzz test: reads and imports the manual setup in each directory of its arguments, and prints a line of JSON
// for each. As in FreePBX, a warning is an exception.

declare(strict_types=1);

use FreePBX\modules\Tally\Failure;
use FreePBX\modules\Tally\Import;
use FreePBX\modules\Tally\Pbx;

define('WEB_ROOT', $argv[1]);
require __DIR__ . '/stand_ins.php';
require __DIR__ . '/../../../deploy/freepbx/tally/autoload.php';

foreach (array_slice($argv, 2) as $directory) {
    [$db['config']['ASTETCDIR'], $db['store']] = [$directory, []];
    $pbx = new Pbx(FreePBX::create(), new FreePBX_Helpers());
    $read = $pbx->manualSetup()->globals;
    try {
        (new Import($pbx))->run();
        $refusal = null;
    } catch (Failure $failure) {
        $refusal = $failure->getMessage();
    }
    $result = ['read' => (object) $read, 'refusal' => $refusal, 'left' => $pbx->manualSetup()->lines,
               'stored' => (object) array_filter($pbx->settings->globals(), 'strlen')];
    echo json_encode($result, JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
