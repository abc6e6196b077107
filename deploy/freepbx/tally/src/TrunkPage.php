<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The limit on a trunk's page. */
class TrunkPage
{
    /** The origin of each limit's name: `default` or `typed`. */
    public const NAMES = 'limit_names';

    private Pbx $pbx;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    public function render(): string
    {
        $trunk = self::requestedTrunk();
        $manual = $this->pbx->manualSetup()->globals;
        if (isset($manual["LIMIT_$trunk"]) || isset($manual["MAX_$trunk"])) {
            return Html::alert('info', "A file sets this trunk's limit in Tally. To change it here, import it under "
                . "Applications > Tally.");
        }
        [$name, $max] = explode('=', $this->pbx->settings->get("LIMIT_$trunk") . '=');
        $maxHelp = 'If the trunk is full, calls try the next trunk of their route. Emergency calls are neither '
            . 'limited nor counted. Leave it empty for no limit.';
        $nameHelp = "Trunks whose limits have the same name share it, also on the other PBXs of a cluster. The "
            . "default is the site's prefix and the trunk's name. A duplicate shares only a name that was typed.";
        $warningHtml = $this->pbx->settings->isSubmitted() ? ''
            : Html::alert('warning', "Tally's limit is not in force until you submit Applications > Tally.");
        $maxError = 'Tally: Concurrent Calls must be a number from 1, such as 30, or empty for no limit.';
        // An imported limit of 0 is no limit.
        $maxHtml = Html::number('tally_max', ltrim($max, '0'), $maxError, ['pattern' => '\s*([1-9]\d{0,8})?\s*']);
        $nameHtml = Html::input('tally_name', $name, [
            'pattern' => '[\w.\-]{1,64}', 'data-invalid' => "A limit's name has up to 64 letters, digits and ._-"]);
        return $warningHtml . Html::field('tally_max', 'Tally: Concurrent Calls', $maxHtml, $maxHelp)
            . Html::field('tally_name', 'Tally: Name of the Limit', $nameHtml, $nameHelp);
    }

    /** This runs before FreePBX saves the trunk, so a new one has no ID until the request ends. */
    public function save(): void
    {
        $isSaved = in_array(Request::postedAction(), ['addtrunk', 'edittrunk', 'copytrunk'], true);
        if (!$isSaved || !isset($_POST['tally_max'])) {
            return;
        }
        [$before, $name, $max] = [$this->pbx->trunks(), Request::text('tally_name'), Request::text('tally_max')];
        // FreePBX would store every field of the form among a PJSIP trunk's settings.
        unset($_POST['tally_name'], $_POST['tally_max'], $_REQUEST['tally_name'], $_REQUEST['tally_max']);
        register_shutdown_function(
            [$this->pbx, 'attempt'],
            'save the limit',
            fn () => $this->store($before, $name, $max)
        );
    }

    /** Returns 0 for a new trunk. */
    private static function requestedTrunk(): int
    {
        return preg_match('/^OUT_(\d+)$/D', Request::text('extdisplay'), $id) ? (int) $id[1] : 0;
    }

    /** @param array<int, string> $before The trunks before FreePBX saved the form. */
    private function store(array $before, string $name, string $max): void
    {
        $trunks = $this->pbx->trunks();
        $trunk = array_key_first(array_diff_key($trunks, $before)) ?? self::requestedTrunk();
        if (!isset($trunks[$trunk])) {
            return;
        }
        $shownTrunk = self::requestedTrunk();
        $isTyped = $name !== explode('=', $this->pbx->settings->get("LIMIT_$shownTrunk"))[0];
        $isDuplicate = $trunk !== $shownTrunk && isset($before[$shownTrunk]);
        $origin = $isTyped ? 'typed' : null;
        if ($name === '' || ($isDuplicate && !$isTyped && $this->isDefault($name, $shownTrunk, $before[$shownTrunk]))) {
            [$name, $origin] = [$this->defaultName($trunk, $trunks[$trunk]), 'default'];
        }
        $this->pbx->settings->setLimit($trunk, $max === '' ? '' : "$name=$max");
        if ($max !== '' && $origin !== null) {
            $this->pbx->store->setConfig($name, $origin, self::NAMES);
        }
    }

    /** A name has no recorded origin if it was imported, or stored by version 0.9.0. */
    private function isDefault(string $name, int $trunk, string $trunkName): bool
    {
        $origin = $this->pbx->store->getConfig($name, self::NAMES);
        return $origin ? $origin === 'default' : $name === $this->defaultName($trunk, $trunkName);
    }

    private function defaultName(int $trunk, string $trunkName): string
    {
        $name = trim(preg_replace('/[^\w.-]+/', '-', $trunkName), '-') ?: "trunk$trunk";
        return substr($this->pbx->settings->get('SITE') . $name, 0, 64);
    }
}
