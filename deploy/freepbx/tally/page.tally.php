<?php

// Applications > Tally.

declare(strict_types=1);

defined('FREEPBX_IS_AUTH') or exit;
echo FreePBX::Tally()->mainPage()->respond();
