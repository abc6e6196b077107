<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * The stored destinations. Each is an array with a `name`, a `kind`, the `argument` of the subroutine tally-KIND, and
 * the `next` destination, at which calls continue.
 */
class Destinations
{
    public const GROUP = 'destinations';
    public const IDS = 'ids';
    public const CONTEXT = 'ext-tally';
    /** Where calls go after their trunk has been deleted: FreePBX's Terminate Call > Congestion. */
    public const NO_TRUNK = 'app-blackhole,congestion,1';
    /** The pattern of each kind's argument. That of trunk-destination is the trunk at which calls continue. */
    public const KINDS = ['limit' => '[\w.-]{1,64}=\d{1,9}', 'trunk-destination' => '', 'blacklist' => '',
                          'night' => '[\d*#+]{1,32}', 'last-agent' => '\d{1,4}', 'ticket' => '[\w.-]{1,55}'];
    private const TARGET = '/^[\w.-]+,[\w*#${}.:+-]+,[\w-]+$/D';

    private object $freepbx;
    private object $store;
    private FormerDestinations $former;

    public function __construct(object $freepbx, object $store)
    {
        $this->freepbx = $freepbx;
        $this->store = $store;
        $this->former = new FormerDestinations($freepbx->Config->get('ASTETCDIR'));
    }

    public static function target(int $id): string
    {
        return self::CONTEXT . ",$id,1";
    }

    public static function idOf(string $target): ?int
    {
        return preg_match('/^' . self::CONTEXT . ',(\d+),1$/D', $target, $id) ? (int) $id[1] : null;
    }

    public static function trunkTarget(int $trunk): string
    {
        return "ext-trunk,$trunk,1";
    }

    public static function trunkOf(string $target): ?int
    {
        return preg_match('/^ext-trunk,(\d+),1$/D', $target, $id) ? (int) $id[1] : null;
    }

    /** Checks that the destination stays text in the dialplan. */
    public static function check(array $destination): void
    {
        $pattern = self::KINDS[$destination['kind']] ?? null;
        if ($pattern === null || !preg_match("/^$pattern$/D", $destination['argument'])) {
            throw new Failure("\"$destination[argument]\" is invalid. The help of each field has an example.");
        }
        if (!preg_match(self::TARGET, $destination['next'])) {
            throw new Failure('Choose where calls continue.');
        }
    }

    /**
     * Omits damaged records, because FreePBX lists the destinations for Apply Config and for each extension's page. It
     * reports whatever leads to an omitted one as a bad destination.
     *
     * @return array<int, array>
     */
    public function all(): array
    {
        // FreePBX sorts the keys as texts.
        $all = $this->store->getAll(self::GROUP);
        ksort($all, SORT_NUMERIC);
        return array_filter($all, function ($stored): bool {
            $texts = is_array($stored) ? array_filter($stored, 'is_string') : [];
            return isset($texts['name'], $texts['argument'], $texts['next'], self::KINDS[$texts['kind'] ?? '']);
        });
    }

    /** @param ?int $id Null for a new destination. */
    public function save(?int $id, array $destination): void
    {
        self::check($destination);
        if (!preg_match('/^[^\x00-\x1f]{1,100}$/Du', $destination['name'])) {
            throw new Failure('Enter a name of up to 100 characters.');
        }
        $names = array_map(fn (array $each) => strtolower($each['name']), $this->all());
        $name = strtolower($destination['name']);
        if ($name !== ($names[$id ?? 0] ?? null) && in_array($name, $names, true)) {
            throw new Failure("Another destination already has the name \"$destination[name]\".");
        }
        if ($id !== null && in_array(self::target($id), $this->path($destination['next']), true)) {
            throw new Failure('Calls would return to this destination forever. Choose another place to continue.');
        }
        if ($id === null) {
            $id = max((int) $this->store->getConfig('last', self::IDS), $this->former->lastId()) + 1;
            $this->store->setConfig('last', (string) $id, self::IDS);
        }
        $this->put($id, $destination);
    }

    public function delete(int $id): void
    {
        $users = $this->usersOf([self::target($id)]);
        if ($users) {
            throw new Failure('This destination is in use: ' . implode(', ', $users) . '.');
        }
        $this->store->setConfig((string) $id, false, self::GROUP);
        needreload();
    }

    /** Lets the destinations that continue at $old continue at $new, and returns their number. */
    public function redirect(string $old, string $new): int
    {
        $found = array_filter($this->all(), fn (array $destination) => $destination['next'] === $old);
        foreach ($found as $id => $destination) {
            $this->put($id, ['next' => $new] + $destination);
        }
        return count($found);
    }

    /** @param array<int, int> $newIds See Pbx::renumberTrunks(). */
    public function renumberTrunks(array $newIds): void
    {
        foreach ($this->all() as $id => $destination) {
            $trunk = self::trunkOf($destination['next']);
            if ($trunk !== null && !isset($newIds[$trunk])) {
                $this->put($id, ['next' => self::NO_TRUNK, 'has_lost_trunk' => true] + $destination);
            } elseif ($trunk !== null && $newIds[$trunk] !== $trunk) {
                $this->put($id, ['next' => self::trunkTarget($newIds[$trunk])] + $destination);
            }
        }
    }

    /**
     * Points everything that leads to a destination of this module at the place where its calls would continue.
     *
     * @return string[] What FreePBX could not change.
     */
    public function bypassAll(): array
    {
        $targets = array_map([self::class, 'target'], array_keys($this->all()));
        foreach (array_map([$this, 'path'], $targets) as $path) {
            // FreePBX's changeDestination() puts quotes around its arguments, and then matches no inbound route.
            $this->freepbx->Destinations->changeModuleDestination($path[0], end($path));
        }
        return $targets ? $this->usersOf($targets) : [];
    }

    /** Lets calls pass through the destinations after the module is gone. */
    public function leaveInDialplan(): void
    {
        $targets = preg_grep(self::TARGET, array_map(fn (array $destination) => $destination['next'], $this->all()));
        if ($targets) {
            $this->former->add($targets);
        }
    }

    /** @return string[] The target, and those after it up to the first of another module. */
    private function path(string $target): array
    {
        $all = $this->all();
        $path = [$target];
        while (isset($all[self::idOf($target) ?? 0]) && count($path) <= count($all)) {
            $path[] = $target = $all[self::idOf($target)]['next'];
        }
        return $path;
    }

    /** @return string[] */
    private function usersOf(array $targets): array
    {
        $uses = array_merge([], ...array_values(framework_check_destination_usage($targets) ?: []));
        return array_map('html_entity_decode', array_column($uses, 'description'));
    }

    private function put(int $id, array $destination): void
    {
        $this->store->setConfig((string) $id, $destination, self::GROUP);
        needreload();
    }
}
