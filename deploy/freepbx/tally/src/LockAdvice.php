<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Says how to lift a toll fraud lock. Only an extension of this PBX has a tab on which to do that. */
class LockAdvice
{
    public const NO_PHONE = 'no-phone';
    public const NO_PHONE_FINDING = 'Calls that no extension pays for have spent their daily minutes under the fraud '
        . 'cap, and were refused until midnight. Check the destinations of incoming calls. Then run tallyctl unlock '
        . 'no-phone.';
    private const NAMES_MAX = 10;

    /** @var array<string, string> The display names of this PBX's extensions, by phone. */
    private array $names = [];

    public function __construct(Pbx $pbx)
    {
        $site = strtolower($pbx->site());
        foreach ($pbx->displayNames() as $extension => $name) {
            $this->names[$site . $extension] = $name;
        }
    }

    /** Returns the phone with its display name, if it has one. */
    public function describe(string $phone): string
    {
        $name = $this->names[$phone] ?? '';
        return Text::line($name === '' || $name === $phone ? $phone : "$phone ($name)");
    }

    public function remedy(string $phone): string
    {
        if (isset($this->names[$phone])) {
            return "Change the extension's secret first, remove its forwards, and click Apply Config. Then unlock it "
                . 'on its tab Tally.';
        }
        return "This PBX has no such extension: it may have been deleted, or be another site's. If it is in use, "
            . 'change its secret first, remove its forwards, and click Apply Config on its PBX. Then unlock it '
            . (Installation::hasConsole() ? 'in the console, or ' : '') . 'with tallyctl unlock.';
    }

    /**
     * @param string[] $phones
     * @return string[] A finding for each group of phones that has the same remedy.
     */
    public function findings(array $phones): array
    {
        $groups = [];
        foreach (array_diff($phones, [self::NO_PHONE]) as $phone) {
            $groups[$this->remedy($phone)][] = $phone;
        }
        $findings = in_array(self::NO_PHONE, $phones, true) ? [self::NO_PHONE_FINDING] : [];
        foreach ($groups as $remedy => $group) {
            $findings[] = 'Locked for toll fraud: ' . implode(', ', array_slice($group, 0, self::NAMES_MAX))
                . (count($group) > self::NAMES_MAX ? ' and others' : '') . ". $remedy";
        }
        return $findings;
    }
}
