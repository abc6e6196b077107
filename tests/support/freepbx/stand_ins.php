<?php

// Stands in for /etc/freepbx.conf. It has the names of FreePBX's API that the module uses, and keeps FreePBX's data
// in state.json, which tests read and change. As in FreePBX, a warning is an exception.

declare(strict_types=1);

const MODULE_STATUS_NOTINSTALLED = 0;
const MODULE_STATUS_DISABLED = 1;
const MODULE_STATUS_ENABLED = 2;
const DEFAULT_CONFIG = ['AMPEXTENSIONS' => 'extensions', 'AMPASTERISKUSER' => 'asterisk'];

error_reporting(E_ALL);
set_error_handler(function (int $level, string $text, string $file, int $line) {
    if ($level & error_reporting()) {
        throw new ErrorException($text, 0, $level, $file, $line);
    }
});
$GLOBALS['db'] = json_decode(file_get_contents(WEB_ROOT . '/state.json'), true);
$GLOBALS['db']['uids'][] = getenv('USER');
// The second registration puts this behind the module's own shutdown functions.
register_shutdown_function('register_shutdown_function', function () {
    file_put_contents(WEB_ROOT . '/state.json', json_encode($GLOBALS['db']));
});

interface BMO
{
}

class FreePBX_Helpers
{
    public function getConfig($key, $id = 'noid')
    {
        return $GLOBALS['db']['store'][$id][$key] ?? false;
    }

    public function setConfig($key, $value, $id = 'noid')
    {
        unset($GLOBALS['db']['store'][$id][$key]);
        if ($value !== false) {
            $GLOBALS['db']['store'][$id][$key] = $value;
        }
    }

    public function getAll($id)
    {
        return $GLOBALS['db']['store'][$id] ?? [];
    }
}

/** This one object also plays FreePBX's modules, its dialplan and the extension's page. */
class FreePBX
{
    public array $recorded = [];
    private ?object $module = null;

    public static function create()
    {
        return $GLOBALS['freepbx'] ??= new self();
    }

    public static function Tally()
    {
        require_once WEB_ROOT . '/admin/modules/tally/Tally.class.php';
        require_once WEB_ROOT . '/admin/modules/tally/functions.inc.php';
        return self::create()->module ??= new FreePBX\modules\Tally(self::create());
    }

    /** Plays Asterisk's `dialplan show globals` and `dialplan show NUMBER@from-internal`. */
    private static function command(string $line)
    {
        if (!preg_match('/ (\S+)@from-internal$/', $line, $found)) {
            return $GLOBALS['db']['loaded_globals'];
        }
        $contexts = [...in_array($found[1], $GLOBALS['db']['dialable'], true) ? ['ext-local'] : [], 'bad-number'];
        return implode(array_map(fn ($name) => "[ Included context '$name' created by 'pbx_config' ]\n", $contexts));
    }

    public function __get($name)
    {
        if ($name === 'Mail') {
            return new Mail();
        }
        return $name === 'Tally' ? self::Tally() : $this;
    }

    public function __call($name, $arguments)
    {
        $db = &$GLOBALS['db'];
        [$first, $second] = $arguments + [null, null];
        $trunkIds = array_column($db['trunks'], 'trunkid', 'name');
        $methods = [
            'get' => fn () => ($db['config'] + DEFAULT_CONFIG)[$first],
            'getConfig' => fn () => false,
            'getInfo' => fn () => ['tally' => ['status' => $db['status']]],
            'checkStatus' => fn () => $first !== 'tally' || $db['status'] === MODULE_STATUS_ENABLED,
            'listTrunks' => fn () => $db['trunks'] ?? [],
            'getAllTrunks' => fn () => array_map(fn ($name) => ['trunk_name' => $name], array_keys($trunkIds)),
            'getPJSIPtrunkIDByName' => fn () => ['id' => $trunkIds[$first]],
            'getAllRoutes' => fn () => $db['routes'],
            'getAllUsersByDeviceType' => fn () => [['extension' => '101'], ['extension' => '102']],
            'getAllUsers' => fn () => $db['users'] ?? [],
            'getAllCustomDests' => fn () => $db['custom_destinations'],
            'listBackups' => fn () => array_map(fn ($job) => ['name' => $job['name']], $db['backup_jobs']),
            'getAll' => fn () => array_fill_keys($db['backup_jobs'][substr($first, 8)]['modules'], true),
            'getDestination' => fn () => tally_getdestinfo($first),
            'getDriver' => fn () => $this,
            'connected' => fn () => true,
            'Command' => fn () => ['data' => self::command($first)],
            'checkUsage' => fn () => array_intersect($first, array_column($db['users'], 'extension')),
            'section_exists' => fn () => (bool) $db['routes']];
        if (isset($methods[$name])) {
            return $methods[$name]();
        } elseif ($name === 'changeModuleDestination') {
            $db['inbound'] = array_map(fn ($target) => $target === $first ? $second : $target, $db['inbound']);
            tally_change_destination($first, $second);
        } elseif (in_array($name, ['add_error', 'add_warning', 'add_notice'], true)) {
            $db['notices'][$second] = "$name $arguments[3]";
            $db['notice_heads'][$second] = [$arguments[2], $arguments[4]];
        } elseif ($name === 'delete') {
            unset($db['notices'][$second], $db['notice_heads'][$second]);
        } else {
            $this->recorded[] = [$name, ...array_map(fn ($each) => $each->arguments[0] ?? $each, $arguments)];
        }
    }
}

/**
 * As Swift Mailer does, this returns 0 if the server refuses the recipient, throws if it is down, and uses a callable
 * that PHP 8.2 has deprecated.
 */
class Mail
{
    private array $message = [];

    public function __call($name, $arguments)
    {
        call_user_func([$this, 'Mail::keep'], $name, $arguments[0]);
    }

    private function keep($name, $value)
    {
        $this->message[$name] = $value;
    }

    public function send()
    {
        if ($GLOBALS['db']['mail_server'] === 'down') {
            throw new Exception('Connection refused');
        } elseif ($GLOBALS['db']['mail_server'] === 'refusing') {
            return 0;
        }
        $GLOBALS['db']['mails'][] = $this->message;
        return 1;
    }
}

class extension
{
    public array $arguments;

    public function __construct(...$arguments)
    {
        $this->arguments = $arguments;
    }
}

/** Each of FreePBX's form elements prints itself as an input with its name and value. */
class gui_hidden
{
    public function __construct(string $name, string $value)
    {
        echo "<input name=\"$name\" value=\"$value\">";
    }
}

class gui_textbox extends gui_hidden
{
}

class gui_radio extends gui_hidden
{
    public function __construct(string $name, array $choices, string $value, string $label, string $help)
    {
        parent::__construct($name, $value);
        echo "<span title=\"$help\"></span>";
    }
}

class gui_label
{
    public function __construct(string $name, string $html)
    {
        echo $html;
    }
}

class featurecode
{
    private string $name;

    public function __construct(string $module, string $name)
    {
        $this->name = $name;
    }

    public function getCodeActive()
    {
        return $GLOBALS['db']['codes'][$this->name];
    }

    public function setEnabled(bool $isEnabled)
    {
        $GLOBALS['db']['codes'][$this->name] = $isEnabled ? '*9' : '';
    }

    public function update()
    {
    }
}

function needreload()
{
}

function out(string $text)
{
    echo "$text\n";
}

function drawselects(string $target)
{
    return "<input name=\"goto0\" value=\"Any\"><input name=\"Any0\" value=\"$target\">";
}

function framework_check_destination_usage(array $targets)
{
    $routes = array_keys(array_intersect($GLOBALS['db']['inbound'], $targets));
    return ['core' => array_map(fn ($route) => ['description' => "Inbound Route: $route"], $routes),
            'tally' => tally_check_destinations($targets)];
}
