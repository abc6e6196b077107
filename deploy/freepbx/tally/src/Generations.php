<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * Records the generation in which each trunk, or each route, first appeared. A form carries the generation in which it
 * was opened. If it chooses an ID of a later one, FreePBX has reused that ID, and the user meant its deleted owner.
 */
class Generations
{
    private const GROUP = 'generations';

    private object $store;
    private string $kind;

    /** @param string $kind "trunk" or "route". */
    public function __construct(object $store, string $kind)
    {
        $this->store = $store;
        $this->kind = $kind;
    }

    /** @param int[] $ids The IDs that exist. All others are forgotten. */
    public function update(array $ids): void
    {
        ['current' => $current, 'by_id' => $old] = $this->load();
        $new = array_intersect_key($old, array_flip($ids)) + array_fill_keys($ids, $current + 1);
        if ($new !== $old) {
            $this->store->setConfig($this->kind, ['current' => $current + 1, 'by_id' => $new], self::GROUP);
        }
    }

    public function renderField(): string
    {
        return Html::hidden('generation', (string) $this->load()['current']);
    }

    /** Returns the chosen IDs whose owners have been deleted since the posted form was opened. */
    public function deleted(array $chosen): array
    {
        $opened = (int) Request::text('generation');
        $known = array_filter($this->load()['by_id'], fn (int $generation) => $generation <= $opened);
        return array_diff(array_filter($chosen, 'is_numeric'), array_keys($known));
    }

    /** @param array $chosen The IDs that the posted form would store. */
    public function check(array $chosen): void
    {
        if ($this->deleted($chosen)) {
            throw new Failure("A $this->kind that you chose has been deleted since you opened this page. "
                . 'Choose again.');
        }
    }

    private function load(): array
    {
        return $this->store->getConfig($this->kind, self::GROUP) ?: ['current' => 0, 'by_id' => []];
    }
}
