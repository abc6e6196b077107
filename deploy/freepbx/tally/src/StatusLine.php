<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * Says whether an extension can call. The node learns the rules only from each call, so its own summary may be out of
 * date. This compares its totals with the globals that Asterisk has now.
 */
class StatusLine
{
    /** @param ?array<string, string> $globals A result of Pbx::loadedGlobals(). */
    public static function of(Phone $phone, string $extension, ?array $globals): string
    {
        ['state' => $state, 'summary' => $summary, 'calls' => $calls] = $phone->state();
        if ($globals === null || in_array($state, ['locked', 'fraud-cap', 'call-limit'], true)) {
            return $summary;
        }
        $globals += array_fill_keys(Settings::RULES, '');
        $names = [strtolower($extension), strtolower($globals['SITE'] . $extension)];
        $minutesLeft = self::left($phone, 'minutes', $globals['MONTHLY_MINUTES'], $names);
        $callsLeft = self::left($phone, 'outbound', $globals['MONTHLY_CALLS'], $names);
        $credit = ExtensionPage::isPrepaid($globals, $extension) ? $phone->credit() : null;
        $refusals = ['No credit' => $credit, 'No minutes left' => $minutesLeft, 'No calls left' => $callsLeft];
        foreach ($refusals as $text => $left) {
            if ($left !== null && $left <= 0) {
                return $text;
            }
        }
        $running = $calls ? ', not counting ' . Text::count(count($calls), 'call') . ' in progress' : '';
        if ($credit !== null && $credit <= ($minutesLeft ?? $credit)) {
            return 'A credit of ' . Text::count($credit, 'minute') . " left$running";
        } elseif ($minutesLeft !== null) {
            return Text::count($minutesLeft, 'minute') . " left$running";
        } elseif ($callsLeft !== null) {
            return Text::count($callsLeft, 'call') . ' left';
        }
        return $globals['MONTHLY_MINUTES'] === '' ? 'Its minutes are not counted'
            : 'Unlimited minutes, ' . max(0, self::used($phone, 'minutes')) . ' used';
    }

    /**
     * Returns null if there is no maximum. Source: parse_maximums() in common/rules/settings.c.
     *
     * @param string $setting Such as 500,201=2000.
     * @param string[] $names The ways in which the setting can name the phone.
     */
    private static function left(Phone $phone, string $quota, string $setting, array $names): ?int
    {
        $default = $own = null;
        foreach (Settings::entries(strtolower($setting)) as $entry) {
            $parts = explode('=', $entry, 2);
            if (count($parts) === 1) {
                $default = $entry;
            } elseif (in_array($parts[0], $names, true)) {
                $own = $parts[1];
            }
        }
        $max = $setting === '' ? null : $phone->allowances()[$quota] ?? $own ?? $default;
        return is_numeric($max) ? (int) $max - self::used($phone, $quota) : null;
    }

    private static function used(Phone $phone, string $quota): int
    {
        $isMonthly = fn (array $balance) => $balance['name'] === $quota && $balance['period'] === 'per=month';
        return array_sum(array_column(array_filter($phone->state()['balances'], $isMonthly), 'amount'));
    }
}
