<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * The extensions' manual locks and allowances in FreePBX's backup. A restore does not restore the node, so it would
 * otherwise bring back a deleted extension without them. Phones that have not been removed stay as they are.
 */
class SavedPhones
{
    /** The restored settings that the node has yet to get, and the time of their backup, by phone. */
    private const GROUP = 'restored_phones';

    private Pbx $pbx;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    /** @return array<string, array> By extension. */
    public function export(): array
    {
        $saved = [];
        $site = $this->pbx->site();
        foreach (array_keys($this->pbx->displayNames()) as $extension) {
            $phone = new Phone($this->pbx->node, $site, "$extension");
            $saved[$extension] = $phone->settings() + ['phone' => $phone->name, 'time_ms' => time() * 1000];
        }
        return $saved;
    }

    /** @param array<string, array> $saved A result of export(). */
    public function restore(array $saved): void
    {
        foreach ($saved as $settings) {
            $hasAny = $settings['is_locked'] || $settings['allowances'];
            $this->pbx->store->setConfig($settings['phone'], $hasAny ? $settings : false, self::GROUP);
        }
    }

    /** Does what restore() has requested. After a failure, the job tries again. */
    public function write(): void
    {
        foreach ($this->pbx->store->getAll(self::GROUP) as $name => $settings) {
            $phone = new Phone($this->pbx->node, '', "$name");
            $stay = $phone->state()['stay'];
            if (!empty($stay['removed']) && $stay['since_ms'] >= $settings['time_ms']) {
                $phone->reinstate($settings);
            }
            $this->pbx->store->setConfig("$name", false, self::GROUP);
        }
    }
}
