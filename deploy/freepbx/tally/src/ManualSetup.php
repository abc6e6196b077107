<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * Finds the lines with which an administrator has set Tally up in FreePBX's custom files. They stay in force beside the
 * module: their globals override its own, and their include files replace its hooks.
 */
class ManualSetup
{
    /** This file's #include is no manual setup. The module needs it too. */
    public const MAIN_FILE = 'extensions_tally.conf';
    public const TRUNK_FILE = 'extensions_tally_freepbx.conf';
    public const OVERRIDE_FILE = 'extensions_tally_freepbx_override.conf';

    /** @var array<string, string> The values by name, without the prefix TALLY_. */
    public array $globals = [];
    /** @var array[] The lines that set those globals or include the files for FreePBX. See ConfigFiles. */
    public array $lines = [];
    /** @var array[] All lines of the custom files. */
    public array $allLines;

    /** @param string $directory Asterisk's configuration directory. */
    public function __construct(string $directory)
    {
        $files = new ConfigFiles($directory);
        $files->read('extensions_override_freepbx.conf', '');
        $files->read('globals_custom.conf', 'globals');
        $files->read('extensions_custom.conf', '');
        $this->allLines = $files->lines;

        $setting = '/^TALLY_(' . implode('|', Settings::RULES) . '|(?:LIMIT|MAX)_\d+)\s*(\+?)=>?(.*)/';
        foreach ($files->lines as $line) {
            if ($line['section'] === 'globals' && preg_match($setting, $line['text'], $found)) {
                [, $name, $append, $value] = $found;
                $this->globals[$name] = Settings::normalize(($append ? $this->globals[$name] ?? '' : '') . $value);
                $this->lines[] = $line;
            } elseif (in_array($line['included'], [self::TRUNK_FILE, self::OVERRIDE_FILE], true)) {
                $this->lines[] = $line;
            }
        }
    }

    public function loads(string $file): bool
    {
        return in_array($file, array_column($this->allLines, 'included'), true);
    }
}
