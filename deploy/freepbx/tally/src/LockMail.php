<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Sends an e-mail for each new toll fraud lock, through FreePBX's mailer. */
class LockMail
{
    /** The time of each phone's last lock that needs no further e-mail. */
    public const GROUP = 'reported_locks';

    private Pbx $pbx;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    /** Returns an empty text if e-mails are off. */
    public function address(): string
    {
        return (string) $this->pbx->store->getConfig('mail_to', Settings::STATE);
    }

    public function setAddress(string $address): void
    {
        $this->pbx->store->setConfig('mail_to', $address ?: false, Settings::STATE);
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
            foreach ($locks as ['phone' => $phone, 'since_ms' => $sinceMs]) {
                $this->report($phone, $sinceMs);
            }
        } catch (Failure $failure) {
            $errors[] = "{$failure->getMessage()} The module tries again every minute.";
        }
        (new Notices($this->pbx))->show('mail', 'error', 'Tally could not send an e-mail about a fraud lock', $errors);
    }

    public function sendTest(string $address): void
    {
        $this->send($address, 'Test of the toll fraud alerts', "This address gets an e-mail for each toll fraud lock, "
            . "once it is saved under Applications > Tally.\n");
    }

    private function report(string $phone, int $sinceMs): void
    {
        // FreePBX's keys ignore case, and the node's do not.
        $key = sha1($phone);
        if ($this->pbx->store->getConfig($key, self::GROUP) === "$sinceMs") {
            return;
        }
        if ($this->address() !== '') {
            $advice = new LockAdvice($this->pbx);
            $name = $advice->describe($phone);
            $this->send($this->address(), "$name is locked for toll fraud", "Tally locked $name at "
                . date('Y-m-d H:i T', intdiv($sinceMs, 1000)) . ", because it exceeded the fraud cap.\n"
                . "It may have been hacked. Its internal and emergency calls still connect.\n\n"
                . "{$advice->remedy($phone)}\n");
        }
        $this->pbx->store->setConfig($key, "$sinceMs", self::GROUP);
    }

    /** Source: libraries/BMO/Mail.class.php of FreePBX's framework, which connects to port 25 of this machine. */
    private function send(string $address, string $subject, string $body): void
    {
        $freepbx = $this->pbx->freepbx;
        $system = Text::line((string) $freepbx->Config->get('FREEPBX_SYSTEM_IDENT'));
        // The mailer uses forms that PHP 8.2 has deprecated, and FreePBX turns each reported error into an exception.
        $reported = error_reporting(error_reporting() & ~E_DEPRECATED);
        try {
            // FreePBX's own instance keeps its message, with whatever other jobs have added to it.
            $class = get_class($freepbx->Mail);
            $mail = new $class($freepbx);
            // Unlike the mailer, this function of FreePBX 17 knows the sender's address in Advanced Settings.
            $from = function_exists('fetchFromEmail') ? fetchFromEmail() : '';
            if (filter_var($from, FILTER_VALIDATE_EMAIL)) {
                $mail->setFrom($from, 'Tally');
            }
            $mail->setTo([$address]);
            // A mail program would decode =?...?= in a name.
            $mail->setSubject(str_replace('=?', '= ?', "Tally on $system: $subject"));
            $mail->setBody($body);
            $cause = $mail->send() ? null : 'The mail server has refused that address';
        } catch (\Throwable $error) {
            $cause = rtrim(Text::line($error->getMessage()), '.');
        }
        error_reporting($reported);
        if ($cause !== null) {
            throw new Failure("FreePBX's mailer has not accepted the e-mail to $address. $cause.");
        }
    }
}
