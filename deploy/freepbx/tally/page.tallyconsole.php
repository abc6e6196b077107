<?php

// Reports > Tally Console.

declare(strict_types=1);

use FreePBX\modules\Tally\ConsoleProxy;

defined('FREEPBX_IS_AUTH') or exit;
$node = FreePBX::Tally()->pbx()->node;
echo (new ConsoleProxy($node))->signIn();
