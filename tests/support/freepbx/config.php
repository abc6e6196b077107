<?php

// Stands in for FreePBX's web interface, and calls the module's hooks in FreePBX's order.

declare(strict_types=1);

require __DIR__ . '/libraries/ampuser.class.php';
session_start();
require '/etc/freepbx.conf';
define('FREEPBX_IS_AUTH', true);

$display = $_GET['display'] ?? exit("FreePBX's dashboard");
if ($display === 'login') {
    $user = $_SESSION['AMP_user'] = new ampuser();
    [$user->username, $user->sections] = [$_GET['user'], explode(',', $_GET['sections'])];
    $user->_lastactivity = time() - (int) $_GET['idle'];
    exit;
} elseif ($display === 'logout') {
    unset($_SESSION['AMP_user']);
    exit;
} elseif ($display === 'idle') {
    // For tests: adds to the session's idle time, and prints the sum in seconds.
    exit((string) (time() - ($_SESSION['AMP_user']->_lastactivity -= (int) $_GET['add'])));
} elseif (!isset($_SESSION['AMP_user'])) {
    exit("FreePBX's login");
}
ob_start();
$currentcomponent = FreePBX::create();
FreePBX::Tally()->doConfigPageInit($display);
foreach ($currentcomponent->recorded as [$method, $function]) {
    $GLOBALS['abort'] = isset($_POST['is_duplicate']);
    $function();
}
if ($display === 'extensions') {
    $name = array_column($db['users'], 'name', 'extension')[$_GET['extdisplay'] ?? ''] ?? '';
    echo "<form method=\"post\"><div class=\"element-container\"><input name=\"name\" value=\"$name\"></div>";
}
FreePBX::Tally()->doGuiHook($currentcomponent);
if ($display === 'trunks') {
    echo tally_hook_core('', 'trunks');
    $db['trunk_fields'] = array_keys($_REQUEST + $_POST);
    if (in_array($_POST['action'] ?? '', ['addtrunk', 'copytrunk'], true)) {
        $db['trunks'][] = ['trunkid' => $_POST['next_id'], 'name' => $_POST['trunk_name']];
    }
} elseif (is_file($page = __DIR__ . "/modules/tally/page.$display.php")) {
    require $page;
    foreach (FreePBX::Tally()->getActionBar($_REQUEST) as $button) {
        echo "<button class=\"action-bar\" name=\"$button[name]\">$button[value]</button>";
    }
}
