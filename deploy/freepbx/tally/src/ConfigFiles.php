<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Reads Asterisk's configuration files, and follows their #include lines. Source: Asterisk main/config.c. */
class ConfigFiles
{
    /**
     * The lines that are not empty. Each has its `path`, its `number` from 1, its `section` in lower case, its `text`
     * without comments, and for an #include the name of the `included` file.
     *
     * @var array[]
     */
    public array $lines = [];
    private string $directory;
    /** An included file starts in the section that was opened last. The including file continues in its own. */
    private string $lastSection = '';
    /** @var array<string, true> */
    private array $visited = [];

    public function __construct(string $directory)
    {
        $this->directory = $directory;
    }

    /** @param string $section That in which the file is included. */
    public function read(string $name, string $section): void
    {
        $this->lastSection = $section;
        $this->follow($name);
    }

    private function follow(string $name): void
    {
        $pattern = $name[0] === '/' ? $name : "$this->directory/$name";
        // glob() warns of a longer pattern, and FreePBX turns warnings into exceptions.
        $paths = strlen($pattern) < PHP_MAXPATHLEN ? glob($pattern, GLOB_BRACE) : [];
        foreach ($paths ?: [] as $path) {
            if (!isset($this->visited[$path]) && is_file($path) && is_readable($path)) {
                $this->visited[$path] = true;
                $this->readFile($path);
            }
        }
    }

    private function readFile(string $path): void
    {
        $depth = 0;
        $section = $this->lastSection;
        foreach (explode("\n", preg_replace('/^\xef\xbb\xbf/', '', file_get_contents($path))) as $index => $raw) {
            $text = trim(self::removeComments($raw, $depth));
            if (preg_match('/^\[([^]]*)\]/', $text, $header)) {
                $section = $this->lastSection = strtolower($header[1]);
            } elseif ($text !== '') {
                preg_match('/^#(?:try)?include\s+["<]?([^">\0]+)/i', $text, $include);
                $this->lines[] = ['path' => $path, 'number' => $index + 1, 'section' => $section, 'text' => $text,
                                  'included' => basename($include[1] ?? '')];
                // Tally's own files are large, and have no settings.
                if ($include && !preg_match('/^extensions_tally_freepbx\w*\.conf$/D', basename($include[1]))) {
                    $this->follow($include[1]);
                }
            }
        }
    }

    /** @param int $depth The number of open ;-- comments, which can span lines and be nested. */
    private static function removeComments(string $line, int &$depth): string
    {
        $text = '';
        foreach (preg_split('/(\\\\;|;--(?!-)|--;|;)/', $line, -1, PREG_SPLIT_DELIM_CAPTURE) as $part) {
            if ($part === ';--') {
                $depth++;
            } elseif ($depth > 0) {
                $depth -= $part === '--;' ? 1 : 0;
            } elseif ($part === ';' || $part === '--;') {
                return $text . substr($part, 0, -1);
            } else {
                $text .= $part;
            }
        }
        return $text;
    }
}
