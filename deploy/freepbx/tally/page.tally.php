<?php

// Applications > Tally.

declare(strict_types=1);

use FreePBX\modules\Tally\MainPage;

defined('FREEPBX_IS_AUTH') or exit;
echo (new MainPage(FreePBX::Tally()->pbx()))->respond();
