<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Finds Tally's files and programs on this machine. */
class Installation
{
    /** setup.sh writes the secret of the module's token into this file. */
    private const SECRET_FILE = '/etc/tally/freepbx.secret';
    private const NO_CONSOLE_FILE = '/etc/tally/freepbx.no-console';

    /** An installation from source has the prefix /usr/local. */
    private static function prefix(): string
    {
        return !is_file('/usr/bin/tallyctl') && is_file('/usr/local/bin/tallyctl') ? '/usr/local' : '/usr';
    }

    public static function share(): string
    {
        return self::prefix() . '/share/tally';
    }

    public static function setupAdvice(): string
    {
        return 'As root, run: ' . self::share() . '/freepbx/setup.sh';
    }

    /** After `setup.sh --no-console`, the token has only the rights for FreePBX's own pages. */
    public static function hasConsole(): bool
    {
        return !file_exists(self::NO_CONSOLE_FILE);
    }

    public static function secret(): string
    {
        if (!is_readable(self::SECRET_FILE)) {
            throw new Failure('The module has no token. ' . self::setupAdvice());
        }
        return trim(file_get_contents(self::SECRET_FILE));
    }

    /** @return array[] The objects that the command prints. */
    public static function tallyctl(string $command, int $seconds): array
    {
        $program = self::prefix() . '/bin/tallyctl';
        if (!is_file($program)) {
            throw new Failure('Tally is not installed, so no rule or limit applies. Install it, or uninstall this '
                . 'module.');
        }
        exec("cd / && timeout -s KILL $seconds $program --json $command </dev/null 2>&1", $lines, $status);
        $objects = array_filter(array_map(fn (string $line) => json_decode($line, true), $lines), 'is_array');
        if (!$objects) {
            throw new Failure("tallyctl $command has failed with the exit code $status. " . implode(' ', $lines));
        }
        return $objects;
    }
}
