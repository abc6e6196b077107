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

    /**
     * Adds the notification only if it has changed. FreePBX would otherwise log it again, and undo its dismissal.
     *
     * @param string $level notice, which the user can delete, warning or error.
     * @param string[] $lines If there are none, the notification is removed.
     */
    public function show(string $id, string $level, string $title, array $lines, string $display = 'tally'): void
    {
        $html = Html::text(implode("\n", $lines));
        $digest = $lines ? sha1("$level $title $html") : false;
        if ($digest === $this->pbx->store->getConfig($id, self::GROUP)) {
            return;
        }
        $this->remove($id);
        if ($lines) {
            $notifications = $this->pbx->freepbx->Notifications;
            $notifications->{"add_$level"}('tally', $id, $title, $html, "config.php?display=$display");
            $this->pbx->store->setConfig($id, $digest, self::GROUP);
        }
    }

    public function remove(string $id): void
    {
        $this->pbx->freepbx->Notifications->delete('tally', $id);
        $this->pbx->store->setConfig($id, false, self::GROUP);
    }
}
