<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * The lines of extensions_custom.conf that pass calls through the destinations of an uninstalled module. FreePBX cannot
 * redirect every user of a destination: IVRs and queues, among others, keep their targets.
 */
class FormerDestinations
{
    private string $directory;

    /** @param string $directory Asterisk's configuration directory. */
    public function __construct(string $directory)
    {
        $this->directory = $directory;
    }

    /** @param array<int, string> $targets Where the calls of each destination continue, by its ID. */
    public function add(array $targets): void
    {
        $text = "\n; The former destinations of Tally's module. Delete them once nothing leads to them.\n"
            . '[' . Destinations::CONTEXT . "]\n";
        foreach ($targets as $id => $target) {
            $text .= "exten => $id,1,Goto($target)\n";
        }
        $path = "$this->directory/extensions_custom.conf";
        if (!is_writable($path) || file_put_contents($path, $text, FILE_APPEND) !== strlen($text)) {
            throw new Failure("$path could not be written");
        }
        out("$path: added the context " . Destinations::CONTEXT . ', which passes calls through former destinations.');
    }

    /** A new destination needs a higher ID, or it would get the calls of a former one. */
    public function lastId(): int
    {
        $last = 0;
        foreach ((new ManualSetup($this->directory))->allLines as $line) {
            $isFormer = $line['section'] === Destinations::CONTEXT;
            if ($isFormer && preg_match('/^exten => (\d{1,9}),/', $line['text'], $id)) {
                $last = max($last, (int) $id[1]);
            }
        }
        return $last;
    }
}
