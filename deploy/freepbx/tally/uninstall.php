<?php

// FreePBX runs this before Tally::uninstall(), and does not find that class by itself if the module is disabled.

declare(strict_types=1);

FreePBX::create()->injectClass('Tally', __DIR__ . '/Tally.class.php');
