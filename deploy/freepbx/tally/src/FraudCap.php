<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The parts of TALLY_FRAUD_CAP, such as 10,for=1h,route=3&5. */
class FraudCap
{
    /**
     * Replaces the ID of a deleted route, and matches no call. Without any route the cap would apply to all of them,
     * and without the cap, locked phones could call again.
     */
    public const DELETED_ROUTE = 'deleted';

    /** Empty if the cap is off. */
    public string $max = '';
    public string $period = '';
    /** @var string[] Empty for all routes. */
    public array $routes = [];

    /** @param string $value A result of Settings::normalize(). */
    public static function parse(string $value): self
    {
        $cap = new self();
        foreach (Settings::entries($value) as $entry) {
            if (preg_match('/^\d+$/D', $entry) && $cap->max === '') {
                $cap->max = $entry;
            } elseif (preg_match('/^for=(\d+[smhd])$/Di', $entry, $part) && $cap->period === '') {
                $cap->period = $part[1];
            } elseif (preg_match('/^route=(\w+(&\w+)*)$/Di', $entry, $part) && !$cap->routes) {
                $cap->routes = explode('&', $part[1]);
            } else {
                throw new Failure("The fraud cap has the invalid part \"$entry\".");
            }
        }
        if ($value !== '' && ($cap->max === '' || $cap->period === '')) {
            throw new Failure('The fraud cap needs a number of calls and a period.');
        }
        return $cap;
    }

    public function format(): string
    {
        $routes = $this->routes ? ',route=' . implode('&', $this->routes) : '';
        return $this->max === '' ? '' : "$this->max,for=$this->period$routes";
    }

    /**
     * @param string[] $existing The IDs of all routes.
     * @return bool Whether a route has been deleted since the last call.
     */
    public function keepRoutes(array $existing): bool
    {
        if (!array_diff($this->routes, $existing, [self::DELETED_ROUTE])) {
            return false;
        }
        $this->routes = [...array_intersect($this->routes, $existing), self::DELETED_ROUTE];
        return true;
    }
}
