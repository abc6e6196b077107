<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The module's columns in Bulk Handler's files. An empty or missing cell changes nothing. */
class BulkHandler
{
    private const COLUMNS = [
        'extensions' => ['tally_prepaid' => 'Tally: prepaid [yes or no]',
                         'tally_minutes' => 'Tally: minutes a month [a number, unlimited or default]',
                         'tally_locked' => 'Tally: manual lock [yes or no]'],
        'trunks' => ['tally_limit' => 'Tally: limit [NAME=MAX or none]']];

    private Pbx $pbx;
    /** @var array<int, string> The trunks before an import. */
    private array $oldTrunks = [];

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    public static function headers(string $type): array
    {
        return array_map(fn (string $description) => ['description' => $description], self::COLUMNS[$type] ?? []);
    }

    /** Bulk Handler joins the modules' rows by their keys: the extension, or the position of the PJSIP trunk. */
    public function export(string $type): array
    {
        $rows = [];
        $core = $this->pbx->freepbx->Core;
        $globals = $this->pbx->configuredGlobals() + $this->pbx->settings->globals();
        if ($type === 'extensions') {
            foreach (array_column($core->getAllUsersByDeviceType(), 'extension') as $extension) {
                $rows[$extension] = $this->exportExtension($globals, "$extension");
            }
        } elseif ($type === 'trunks') {
            foreach ($core->getDriver('pjsip')->getAllTrunks() as $trunk) {
                $id = $core->getPJSIPtrunkIDByName($trunk['trunk_name'])['id'];
                $rows[] = ['tally_limit' => $this->pbx->settings->get("LIMIT_$id") ?: 'none'];
            }
        }
        return $rows;
    }

    /** Runs before FreePBX imports the rows. It replaces a trunk with a new one, which may have another ID. */
    public function prepare(string $type): void
    {
        if ($type === 'trunks') {
            $this->pbx->forgetDeleted();
            $this->oldTrunks = $this->pbx->trunks();
        }
    }

    /** Runs after FreePBX has saved the rows, so an error here leaves them saved. */
    public function import(string $type, array $rows): array
    {
        $errors = [];
        if ($type === 'trunks') {
            $this->followTrunks(array_column($rows, 'trunk_name'));
        }
        foreach (isset(self::COLUMNS[$type]) ? $rows : [] as $row) {
            $cells = array_map(fn ($cell) => is_scalar($cell) ? trim("$cell") : '', array_change_key_case($row))
                + array_fill_keys(array_keys(self::COLUMNS[$type]), '');
            try {
                $type === 'trunks' ? $this->importTrunk($cells) : $this->importExtension($cells);
            } catch (Failure $failure) {
                $errors[] = ($cells['extension'] ?? $cells['trunk_name'])
                    . " was saved without some of Tally's settings. {$failure->getMessage()}";
            }
        }
        return ['status' => !$errors, 'message' => Html::text(implode(' ', $errors))];
    }

    /** If the node is down, the cells that it stores are empty. */
    private function exportExtension(array $globals, string $extension): array
    {
        $row = ['tally_prepaid' => ExtensionPage::isPrepaid($globals, $extension) ? 'yes' : 'no'];
        $phone = new Phone($this->pbx->node, $globals['SITE'], $extension);
        try {
            return $row + ['tally_minutes' => $phone->minutes() === '' ? 'default' : $phone->minutes(),
                           'tally_locked' => isset($phone->locks()['manual']) ? 'yes' : 'no'];
        } catch (Failure $failure) {
            return $row + ['tally_minutes' => '', 'tally_locked' => ''];
        }
    }

    private function importExtension(array $cells): void
    {
        [$isPrepaid, $isLocked] = [self::flag($cells, 'tally_prepaid'), self::flag($cells, 'tally_locked')];
        if ($isPrepaid === null && $isLocked === null && $cells['tally_minutes'] === '') {
            return;
        }
        $globals = $this->pbx->configuredGlobals() + $this->pbx->settings->globals();
        if ($isPrepaid !== null && $isPrepaid !== ExtensionPage::isPrepaid($globals, $cells['extension'])) {
            if (isset($this->pbx->manualSetup()->globals['PREPAID'])) {
                throw new Failure('A file sets TALLY_PREPAID. Import it under Applications > Tally.');
            }
            $this->pbx->settings->setPrepaid($cells['extension'], $isPrepaid);
        }
        $phone = new Phone($this->pbx->node, $globals['SITE'], $cells['extension']);
        if ($isLocked !== null && $isLocked !== isset($phone->locks()['manual'])) {
            $isLocked ? $phone->lock() : $phone->unlock(['manual' => $phone->locks()['manual']]);
        }
        $minutes = strtolower($cells['tally_minutes']) === 'default' ? '' : $cells['tally_minutes'];
        if ($cells['tally_minutes'] !== '' && $minutes !== $phone->minutes()) {
            $phone->setMinutes($minutes);
        }
        (new Removals($this->pbx))->keep($phone, $isLocked, $cells['tally_minutes'] === '' ? null : $minutes);
    }

    private static function flag(array $cells, string $column): ?bool
    {
        $flag = $cells[$column] === ''
            ? null : filter_var($cells[$column], FILTER_VALIDATE_BOOLEAN, FILTER_NULL_ON_FAILURE);
        if ($flag === null && $cells[$column] !== '') {
            throw new Failure("$column must be yes or no, not \"$cells[$column]\".");
        }
        return $flag;
    }

    /** @param string[] $imported The names of the imported trunks. */
    private function followTrunks(array $imported): void
    {
        $trunks = $this->pbx->trunks();
        $newIds = [];
        foreach ($this->oldTrunks as $id => $name) {
            $isUnchanged = ($trunks[$id] ?? null) === $name || !in_array($name, $imported, true);
            $newIds[$id] = $isUnchanged ? $id : array_search($name, $trunks, true);
        }
        if ($this->oldTrunks) {
            $this->pbx->renumberTrunks(array_filter($newIds, 'is_int'));
        }
    }

    private function importTrunk(array $cells): void
    {
        $trunk = array_search($cells['trunk_name'], $this->pbx->trunks(), true);
        if ($cells['tally_limit'] !== '' && $trunk !== false) {
            $limit = Settings::normalize($cells['tally_limit']);
            $this->pbx->settings->setLimit($trunk, strtolower($limit) === 'none' ? '' : $limit);
        }
    }
}
