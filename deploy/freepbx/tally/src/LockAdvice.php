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
    private const NOTICES_MAX = 10;

    /** @var array<string, string> The display names of this PBX's extensions, by phone. */
    private array $names = [];
    /** @var array<string, string> The `display` of each extension's page, by phone. */
    private array $pages = [];

    public function __construct(Pbx $pbx)
    {
        $site = strtolower($pbx->site());
        $page = $pbx->freepbx->Config->get('AMPEXTENSIONS') === 'deviceanduser' ? 'users' : 'extensions';
        foreach ($pbx->displayNames() as $extension => $name) {
            $this->names[$site . $extension] = $name;
            $this->pages[$site . $extension] = "$page&extdisplay=" . urlencode("$extension");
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
     * @param string[] $phones Those with a toll fraud lock.
     * @return array<string, string[]> The title, the text and the page of each notice, by its ID.
     */
    public function notices(array $phones): array
    {
        $notices = [];
        foreach (array_slice($phones, 0, self::NOTICES_MAX) as $phone) {
            $notices[Notices::id('lock', $phone)] = $phone === self::NO_PHONE
                ? ['Possible toll fraud', self::NO_PHONE_FINDING, ConsoleProxy::displayOf($phone)]
                : ["{$this->describe($phone)} is locked for toll fraud", $this->remedy($phone),
                   $this->pages[$phone] ?? ConsoleProxy::displayOf($phone)];
        }
        if (count($phones) > self::NOTICES_MAX) {
            $notices['lock_all'] = [count($phones) . ' phones are locked for toll fraud',
                                    'To list them, run as root: tallyctl locks', ConsoleProxy::displayOf('')];
        }
        return $notices;
    }
}
