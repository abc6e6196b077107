<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Sends an e-mail for each new toll fraud lock. */
class LockMail
{
    /** The time of each phone's last lock that needs no further e-mail. */
    public const GROUP = 'reported_locks';

    private Pbx $pbx;
    private Mailer $mailer;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
        $this->mailer = new Mailer($pbx);
    }

    /** Without an address, this only records the locks, so that they are not new when one is entered. */
    public function reportNewLocks(): void
    {
        try {
            $locks = $this->pbx->node->listAll('locks');
        } catch (Failure $failure) {
            return; // The dashboard reports this.
        }
        $errors = [];
        try {
            foreach ($locks as $lock) {
                $this->report($lock['phone'], $lock['since_ms'], $lock['bound'] ?? 'calls');
            }
        } catch (Failure $failure) {
            $errors[] = "{$failure->getMessage()} The module tries again every minute.";
        }
        (new Notices($this->pbx))->show('mail', 'error', 'Tally could not send an e-mail about a fraud lock', $errors);
    }

    private function report(string $phone, int $sinceMs, string $bound): void
    {
        // FreePBX's keys ignore case, and the node's do not.
        $key = sha1($phone);
        if ($this->pbx->store->getConfig($key, self::GROUP) === "$sinceMs") {
            return;
        }
        $address = $this->mailer->address();
        if ($address !== '' && $phone === LockAdvice::NO_PHONE) {
            $this->mailer->send($address, 'Possible toll fraud', LockAdvice::NO_PHONE_FINDING . "\n");
        } elseif ($address !== '') {
            $advice = new LockAdvice($this->pbx);
            $name = $advice->describe($phone);
            $this->mailer->send($address, "$name is locked for toll fraud", "Tally locked $name at "
                . date('Y-m-d H:i T', intdiv($sinceMs, 1000)) . ", because it exceeded the fraud cap's $bound.\n"
                . "It may have been hacked. Its internal and emergency calls still connect.\n\n"
                . "{$advice->remedy($phone)}\n");
        }
        $this->pbx->store->setConfig($key, "$sinceMs", self::GROUP);
    }
}
