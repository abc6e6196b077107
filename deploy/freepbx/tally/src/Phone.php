<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** What the node stores about an extension: its credit, its locks and its allowance of minutes. */
class Phone
{
    /** The extension with the site's prefix. */
    public string $name;
    private Node $node;
    private ?array $state = null;

    public function __construct(Node $node, string $site, string $extension)
    {
        $this->node = $node;
        $this->name = strtolower($site) . $extension;
    }

    /** Returns the response of GET /v1/phone. */
    public function state(): array
    {
        return $this->state ??= $this->node->request('GET', 'phone', ['phone' => $this->name]);
    }

    /** @return array<string, int> When each lock was set, in milliseconds, by its kind: manual or fraud. */
    public function locks(): array
    {
        $locks = array_filter(['manual' => $this->state()['manual_lock'], 'fraud' => $this->state()['lock']]);
        return array_map(fn (array $lock) => $lock['since_ms'], $locks);
    }

    /** Returns the stored allowance of minutes, as in state(). */
    public function allowance(): ?array
    {
        return array_column($this->state()['allowances'], null, 'name')['minutes'] ?? null;
    }

    /** Returns a number, `unlimited`, or an empty text if the default applies. */
    public function minutes(): string
    {
        return $this->allowances()['minutes'] ?? '';
    }

    /** Returns the prepaid minutes that are left. A debt is negative. */
    public function credit(): int
    {
        $balances = array_filter($this->state()['balances'], fn (array $balance) => $balance['name'] === 'prepaid');
        return -array_sum(array_column($balances, 'amount'));
    }

    /** @return array<string, string> What the node stores, by its kind: credit, manual, fraud or minutes. */
    public function describe(): array
    {
        $parts = [];
        if ($this->credit() !== 0) {
            $parts['credit'] = self::inMinutes((string) abs($this->credit())) . ' of '
                . ($this->credit() > 0 ? 'credit' : 'debt');
        }
        foreach ($this->locks() as $kind => $sinceMs) {
            $parts[$kind] = ($kind === 'fraud' ? 'a toll fraud lock' : 'a manual lock') . ' since '
                . date('Y-m-d H:i T', intdiv($sinceMs, 1000));
        }
        if ($this->minutes() !== '') {
            $parts['minutes'] = 'an allowance of ' . self::inMinutes($this->minutes()) . ' a month';
        }
        return $parts;
    }

    private static function inMinutes(string $amount): string
    {
        return $amount === '1' ? '1 minute' : "$amount minutes";
    }

    /** The option `force` admits a phone that has not called yet. */
    public function lock(): void
    {
        $this->change('PUT', 'lock', ['force' => 'true']);
    }

    /** @param array<string, int> $locks A result of locks(). The node refuses to lift a newer lock. */
    public function unlock(array $locks): void
    {
        foreach ($locks as $kind => $sinceMs) {
            $this->change('DELETE', 'lock', ['kind' => $kind, 'since_ms' => $sinceMs]);
        }
    }

    /** @param string $minutes As from minutes(). */
    public function setMinutes(string $minutes): void
    {
        if (!preg_match('/^(\d{1,9}|unlimited|)$/Di', $minutes)) {
            throw new Failure("The minutes a month must be a number or unlimited, not \"$minutes\".");
        }
        if ($minutes === '') {
            $this->change('DELETE', 'allowances/minutes', []);
        } else {
            $this->setAllowance('minutes', strtolower($minutes));
        }
    }

    /** @return array<string, string> A number or `unlimited`, by quota. */
    public function allowances(): array
    {
        $maximums = array_column($this->state()['allowances'], 'max', 'name');
        return array_map(fn (?int $max) => (string) ($max ?? 'unlimited'), $maximums);
    }

    /** Returns what a removal deletes and reinstate() can store again. */
    public function settings(): array
    {
        return ['is_locked' => isset($this->locks()['manual']), 'allowances' => $this->allowances()];
    }

    /** @param array $settings As from settings(). An allowance that the phone has got meanwhile stays. */
    public function reinstate(array $settings): void
    {
        if ($settings['is_locked'] && !isset($this->locks()['manual'])) {
            $this->lock();
        }
        foreach (array_diff_key($settings['allowances'], $this->allowances()) as $quota => $max) {
            $this->setAllowance($quota, $max);
        }
    }

    /**
     * @param string $key An idempotency key.
     * @param array $options The members of the request's body, such as the next user's `label`.
     */
    public function remove(string $key, array $options): void
    {
        $options += ['n' => $this->state()['stay']['n']];
        $this->state = null;
        $this->node->postOnce($key, 'phone/remove', ['phone' => $this->name], $options);
    }

    private function setAllowance(string $quota, string $max): void
    {
        $this->change('PUT', "allowances/$quota", ['max' => $max, 'force' => 'true']);
    }

    private function change(string $method, string $route, array $query): void
    {
        $this->state = null;
        $this->node->request($method, "phone/$route", ['phone' => $this->name] + $query);
    }
}
