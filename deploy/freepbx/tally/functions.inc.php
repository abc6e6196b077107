<?php

// The hooks that FreePBX finds by their names.

declare(strict_types=1);

use FreePBX\modules\Tally\Destinations;
use FreePBX\modules\Tally\ExtensionPage;
use FreePBX\modules\Tally\TrunkPage;

function tally_hook_core(?string $item, ?string $page): string
{
    $pbx = FreePBX::Tally()->pbx();
    return $page === 'trunks' ? (string) $pbx->attempt('show the limit', fn () => (new TrunkPage($pbx))->render()) : '';
}

function tally_save_extension(): void
{
    $pbx = FreePBX::Tally()->pbx();
    // FreePBX sets `abort` if it has refused the extension, whose number may be another's.
    if (empty($GLOBALS['abort'])) {
        $pbx->attempt('save all its settings', fn () => (new ExtensionPage($pbx))->save());
    }
}

/** FreePBX prints these descriptions without escaping them. */
function tally_destinations(): array
{
    $offered = [];
    foreach (FreePBX::Tally()->pbx()->destinations->all() as $id => $destination) {
        $offered[] = ['destination' => Destinations::target($id), 'category' => 'Tally',
                      'description' => htmlspecialchars($destination['name'], ENT_QUOTES | ENT_SUBSTITUTE)];
    }
    return $offered;
}

/** @return array|false An empty array for a destination that was deleted, and false for another module's. */
function tally_getdestinfo(?string $target)
{
    $destinations = FreePBX::Tally()->pbx()->destinations;
    $id = Destinations::idOf((string) $target);
    if ($id === null) {
        return false;
    }
    $name = $destinations->all()[$id]['name'] ?? null;
    return $name === null ? [] : ['description' => 'Tally: ' . htmlspecialchars($name, ENT_QUOTES | ENT_SUBSTITUTE),
                                  'edit_url' => "config.php?display=tally&view=destination&id=$id"];
}

/** @param string[]|true $targets */
function tally_check_destinations($targets = true): array
{
    $uses = [];
    foreach (FreePBX::Tally()->pbx()->destinations->all() as $id => $destination) {
        if ($targets === true || in_array($destination['next'], (array) $targets, true)) {
            $uses[] = ['dest' => $destination['next']] + tally_getdestinfo(Destinations::target($id));
        }
    }
    return $uses;
}

function tally_change_destination(?string $old, ?string $new): int
{
    return FreePBX::Tally()->pbx()->destinations->redirect((string) $old, (string) $new);
}
