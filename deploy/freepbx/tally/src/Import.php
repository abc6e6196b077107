<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Moves a manual setup into the module: stores its globals, and comments out its lines. */
class Import
{
    /** These contexts vanish with the module, and a Gosub() to a missing one ends the call. */
    private const SUBROUTINE = '/\btally-(trunk|limit|trunk-destination|blacklist|night|last-agent|ticket),s,1/';
    private const OWN_HOOK = 'Gosub(tally-trunk,s,1)';

    private Pbx $pbx;
    private ManualSetup $manual;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
        $this->manual = $pbx->manualSetup();
    }

    /** Changes nothing if the module cannot represent the setup. */
    public function run(): void
    {
        $values = $this->values();
        $this->checkCustomDestinations();
        $texts = $this->editedFiles();
        // The files' globals override the stored ones, so a failure between two files changes no rule.
        $this->pbx->settings->submit($values);
        foreach ($texts as $path => $text) {
            $this->pbx->attempt("comment out the lines of $path", fn () => self::replace($path, $text));
        }
        $this->pbx->forgetDeleted();
    }

    /** @return array<string, string> */
    private function values(): array
    {
        $values = $this->manual->globals;
        foreach ($values as $name => $value) {
            Settings::check($name, $value);
            if (preg_match('/^MAX_(\d+)$/D', $name, $id)) {
                $values[$name] = '';
                if ($value !== '' && ($values["LIMIT_$id[1]"] ?? '') === '') {
                    $values["LIMIT_$id[1]"] = "trunk$id[1]=$value";
                }
            }
        }
        if (isset($values['BARRED_ROUTES'])) {
            $values['BARRED_ROUTES'] = strtr($values['BARRED_ROUTES'], '& ', ',,');
        }
        $patterns = ['/^LIMIT_[1-9]\d*$/D' => '([\w.-]{1,64}=\d{1,9})?', '/^(LIMIT|MAX)_0/' => '',
                     '/^FREE_ROUTES$/D' => '[\d,]*', '/^PREPAID$/D' => '[\w#*+.@,-]*', '/^WARNING_TONE$/D' => '\d*',
                     '/^BARRED_ROUTES$/D' => '[\w.,-]*'];
        foreach ($values as $name => $value) {
            foreach ($patterns as $names => $pattern) {
                if (preg_match($names, $name) && !preg_match("/^$pattern$/D", $value)) {
                    throw new Failure("The module's forms cannot represent TALLY_$name=$value.");
                }
            }
        }
        if (isset($values['FRAUD_CAP'])) {
            $values['FRAUD_CAP'] = FraudCap::parse($values['FRAUD_CAP'])->format();
        }
        return $values;
    }

    private function checkCustomDestinations(): void
    {
        $freepbx = $this->pbx->freepbx;
        $all = $freepbx->Modules->checkStatus('customappsreg') ? $freepbx->Customappsreg->getAllCustomDests() : [];
        foreach ($all as $custom) {
            if (preg_match(self::SUBROUTINE, $custom['target'])) {
                throw new Failure("The Custom Destination \"$custom[description]\" calls $custom[target], and would "
                    . 'end calls without the module. Replace it with a destination on this page, and delete it.');
            }
        }
    }

    /** @return array<string, string> The new text of each file by its path. */
    private function editedFiles(): array
    {
        $files = [];
        $edit = function (array $line, string $pattern, string $replacement) use (&$files): void {
            ['path' => $path, 'number' => $number] = $line;
            if (!is_writable($path) || !is_writable(dirname(realpath($path)))) {
                throw new Failure("FreePBX may not write $path. Move its line $number, or run: fwconsole chown");
            }
            $files[$path] ??= explode("\n", file_get_contents($path));
            if (preg_match('/;--(?!-)|--;/', $files[$path][$number - 1])) {
                throw new Failure("Line $number of $path starts or ends a block comment. Move that to its own line.");
            }
            $files[$path][$number - 1] = preg_replace($pattern, $replacement, $files[$path][$number - 1], 1);
        };
        foreach ($this->manual->lines as $line) {
            $edit($line, '/^(\xef\xbb\xbf)?/', '$1; Moved to Applications > Tally: ');
        }
        $ownHook = '/' . preg_quote(self::OWN_HOOK, '/') . '/i';
        foreach ($this->manual->allLines as $line) {
            if ($line['section'] === 'macro-dialout-trunk-predial-hook' && preg_match($ownHook, $line['text'])) {
                $edit($line, $ownHook, "NoOp(Tally's module applies the rules after this hook)");
            } elseif (strpos($line['section'], 'tally-') !== 0 && preg_match(self::SUBROUTINE, $line['text'], $call)) {
                throw new Failure("Line $line[number] of $line[path] calls $call[0], and would end calls without the "
                    . 'module. Replace it with a destination on this page, or keep the manual setup.');
            }
        }
        return array_map(fn (array $lines) => implode("\n", $lines), $files);
    }

    /** Asterisk may reload at any time, and the disk may be full. */
    private static function replace(string $path, string $text): void
    {
        $path = realpath($path);
        $new = dirname($path) . '/.tally-import';
        $isWritten = file_put_contents($new, $text) === strlen($text) && chmod($new, fileperms($path) & 0777);
        if (!$isWritten || !rename($new, $path)) {
            throw new Failure("$path could not be written. Fix that, and import again.");
        }
    }
}
