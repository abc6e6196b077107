<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * Makes each extension's display name the label of its phone. Apply Config only requests that, and the job writes the
 * labels, so the node cannot delay Apply Config. A label that someone else has written stays, unless it equals the
 * display name, which makes it the module's. Only a removal deletes one.
 */
class Labels
{
    /**
     * `written` has the text that the module last wrote or adopted for each phone. `sent` has the texts of writes
     * whose outcome is unknown.
     */
    public const GROUP = 'labels';
    /** The work is done when `finished` equals `requested`. They are separate, because two processes write them. */
    private const PROGRESS = 'label_progress';
    private const LIST = 'phone-labels';
    /** The longest label in bytes. */
    private const LABEL_MAX = 255;
    /** A batch of the longest labels must fit into the node's 64 KiB, and finish within Node::TIMEOUT_SECONDS. */
    private const BATCH_SIZE = 50;
    /** FreePBX's other jobs wait for this one, so it leaves further batches to its next run. */
    private const RUN_SECONDS = 20;

    private Pbx $pbx;
    private object $store;
    /** @var array<string, string> */
    private array $written = [];
    /** @var array<string, string> */
    private array $sent = [];

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
        $this->store = $pbx->store;
    }

    /** In a new setup, the form's checkbox begins checked. Nothing is written until that form is submitted. */
    public function suggest(): void
    {
        $this->store->setConfig('labels', 'suggested', Settings::STATE);
    }

    /** @param bool $isUnsaved Show what the user has sent. */
    public function renderField(bool $isUnsaved): string
    {
        $isChecked = $isUnsaved ? Request::text('labels') !== '' : (bool) $this->setting();
        return !Installation::hasConsole() ? '' : Html::field(
            'labels',
            'Names in the Console',
            Html::checkbox('labels', 'yes', $isChecked, "Label each phone with its extension's display name"),
            'Within about a minute of each Apply Config, the console lists every extension, and bills show its name. '
                . 'A label that you have changed in the console stays.'
        );
    }

    public function save(): void
    {
        if (Installation::hasConsole()) {
            $this->store->setConfig('labels', Request::text('labels') !== '' ? 'yes' : false, Settings::STATE);
        }
    }

    public function request(): void
    {
        if ($this->isOn()) {
            $request = ['id' => bin2hex(random_bytes(8)), 'site' => strtolower($this->pbx->site())];
            $this->store->setConfig('requested', $request, self::PROGRESS);
        }
    }

    /** Does what the last Apply Config has requested. After a failure, the next run tries again. */
    public function write(): void
    {
        $request = $this->store->getConfig('requested', self::PROGRESS);
        $errors = [];
        if ($this->isOn() && $request && $request !== $this->store->getConfig('finished', self::PROGRESS)) {
            try {
                if ($this->writeAll($this->displayNames($request['site']))) {
                    $this->store->setConfig('finished', $request, self::PROGRESS);
                }
            } catch (Failure $failure) {
                $errors[] = "The module tries again every minute. {$failure->getMessage()}";
            }
        }
        (new Notices($this->pbx))->show('labels', 'warning', "Tally's labels are out of date", $errors);
    }

    /** Returns the label for a display name, or an empty text if the module writes no labels. */
    public function labelFor(string $name): string
    {
        return $this->isOn() ? self::shorten($name) : '';
    }

    /** Returns as much of a display name as fits into a label. */
    public static function shorten(string $name): string
    {
        // The pattern ends before a continuation byte would be split from its character.
        preg_match('/^.{0,' . self::LABEL_MAX . '}(?![\x80-\xbf])/s', $name, $start);
        return rtrim($start[0]);
    }

    /** Records a label that the module has stored with a correction or a removal. */
    public function adopt(Phone $phone, string $label): void
    {
        $written = $this->store->getConfig('written', self::GROUP) ?: [];
        $this->store->setConfig('written', [$phone->name => $label] + $written, self::GROUP);
    }

    /** @return string|false `yes`, `suggested`, or false if it is off. */
    public function setting()
    {
        return $this->store->getConfig('labels', Settings::STATE);
    }

    private function isOn(): bool
    {
        return $this->setting() === 'yes' && Installation::hasConsole();
    }

    /** @return array<string, string> The labels by phone. */
    private function displayNames(string $site): array
    {
        $labels = [];
        foreach ($this->pbx->displayNames() as $extension => $name) {
            $labels[$site . $extension] = $this->labelFor($name);
        }
        return array_diff($labels, ['']);
    }

    /** Returns false if time has run out. */
    private function writeAll(array $labels): bool
    {
        $this->written = $this->store->getConfig('written', self::GROUP) ?: [];
        $this->sent = $this->store->getConfig('sent', self::GROUP) ?: [];
        $deadline = time() + self::RUN_SECONDS;
        try {
            foreach (array_chunk($labels, self::BATCH_SIZE, true) as $batch) {
                if (time() > $deadline) {
                    return false;
                }
                $this->writeBatch($batch);
            }
            return true;
        } finally {
            $this->remember();
        }
    }

    /** @param array<string, string> $labels By phone. */
    private function writeBatch(array $labels): void
    {
        $phones = array_map('strval', array_keys($labels));
        // The node looks the phones up, because it stores one that looks like a phone number under another key.
        $keys = $this->pbx->node->request('POST', 'keys', [], ['name' => self::LIST, 'keys' => $phones])['keys'];
        $notes = [];
        foreach ($phones as $i => $phone) {
            $stored = $keys[$i]['note']['value'] ?? '';
            // The two backups of a restore can differ in age, so `written` may lack one of the module's labels.
            if ($stored === $labels[$phone] || $stored === ($this->sent[$phone] ?? null)) {
                $this->written[$phone] = $stored;
            }
            if ($stored === '' && $this->isStale($phone, $labels[$phone])) {
                continue;
            }
            if ($stored !== $labels[$phone] && in_array($stored, ['', $this->written[$phone] ?? ''], true)) {
                $notes[] = ['of' => $phone, 'value' => $labels[$phone], 'if' => $stored];
            }
        }
        if ($notes) {
            $texts = array_column($notes, 'value', 'of');
            $this->sent = $texts + $this->sent;
            $this->remember();
            $this->pbx->node->request('POST', 'notes/' . self::LIST, [], ['notes' => $notes, 'late' => 'provisional']);
            $this->written = $texts + $this->written;
            $this->sent = array_diff_key($this->sent, $texts);
        }
    }

    /** Returns true if the display name has not changed since someone else has removed its user from the phone. */
    private function isStale(string $phone, string $label): bool
    {
        return $label === ($this->written[$phone] ?? null)
            && in_array($label, (new Phone($this->pbx->node, '', $phone))->state()['removed_labels'] ?? [], true);
    }

    private function remember(): void
    {
        $this->store->setConfig('written', $this->written, self::GROUP);
        $this->store->setConfig('sent', array_diff_assoc($this->sent, $this->written), self::GROUP);
    }
}
