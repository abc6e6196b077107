<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The module's notifications on FreePBX's dashboard. */
class Notices
{
    private const GROUP = 'notices';

    private Pbx $pbx;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    /** Returns the ID for one of several notifications of a kind. FreePBX stores 24 characters. */
    public static function id(string $kind, string $subject): string
    {
        return "{$kind}_" . substr(sha1($subject), 0, 16);
    }

    /**
     * Adds the notification only if it has changed. FreePBX would otherwise log it again, and undo its dismissal.
     *
     * @param string $level notice, which the user can delete, warning or error.
     * @param string[] $lines If there are none, the notification is removed.
     */
    public function show(string $id, string $level, string $title, array $lines, string $display = 'tally'): void
    {
        $html = Html::text(implode("\n", $lines));
        $digest = $lines ? sha1("$level $title $html $display") : false;
        if ($digest === $this->pbx->store->getConfig($id, self::GROUP)) {
            return;
        }
        $this->remove($id);
        if ($lines) {
            $notifications = $this->pbx->freepbx->Notifications;
            $notifications->{"add_$level"}('tally', $id, Html::text($title), $html, "config.php?display=$display");
            $this->pbx->store->setConfig($id, $digest, self::GROUP);
        }
    }

    /**
     * Removes the notifications whose IDs start with the prefix.
     *
     * @param string[] $except
     */
    public function removeAll(string $prefix = '', array $except = []): void
    {
        $ids = preg_grep("/^$prefix/", array_keys($this->pbx->store->getAll(self::GROUP)));
        array_map([$this, 'remove'], array_diff($ids, $except));
    }

    public function remove(string $id): void
    {
        $this->pbx->freepbx->Notifications->delete('tally', $id);
        $this->pbx->store->setConfig($id, false, self::GROUP);
    }
}
