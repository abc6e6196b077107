<?php

// The console's URL. It does not use FreePBX's ajax.php, which ignores a user's permissions, and admits requests from
// loopback without a login.

declare(strict_types=1);

use FreePBX\modules\Tally\ConsoleProxy;
use FreePBX\modules\Tally\Node;

require_once __DIR__ . '/../autoload.php';
require_once __DIR__ . '/../../../libraries/ampuser.class.php'; // The session contains such an object.
session_start(['read_and_close' => true]);
$bootstrap_settings = ['freepbx_auth' => false, 'skip_astman' => true];
$restrict_mods = true;
require '/etc/freepbx.conf';

(new ConsoleProxy(new Node()))->serve(FreePBX::create());
