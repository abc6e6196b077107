<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The address for alerts. It is part of the rules' form, or has its own form beside a manual setup. */
class MailForm
{
    /** Submits the button's form with another action. It is no submit button, which the Enter key would press. */
    private const TEST_SCRIPT = "var field = this.form.elements.action, old = field.value; field.value = 'test-mail'; "
        . 'this.form.submit(); field.value = old;';

    private Mailer $mail;

    public function __construct(Pbx $pbx)
    {
        $this->mail = new Mailer($pbx);
    }

    /** Returns the posted address, or an empty text. */
    public static function checkedAddress(): string
    {
        $address = Request::text('mail_to');
        if ($address !== '' && !preg_match('/^[\w.!#$%&\'*+\/=?^`{|}~-]+@[a-z\d-]+(\.[a-z\d-]+)*$/Di', $address)) {
            throw new Failure("\"$address\" is not an e-mail address. Enter one, such as admin@example.com.");
        }
        return $address;
    }

    public function save(): void
    {
        $this->mail->setAddress(self::checkedAddress());
    }

    /** Uses the typed address, and saves nothing. Returns the confirmation. */
    public function sendTest(): string
    {
        $address = self::checkedAddress();
        if ($address === '') {
            throw new Failure('Enter an address for the test.');
        }
        $this->mail->sendTest($address);
        return "FreePBX's mailer has accepted a test e-mail to $address."
            . ($address === $this->mail->address() ? '' : ' The address is not saved yet.');
    }

    /** @param bool $isUnsaved Show what the user has sent. */
    public function renderField(bool $isUnsaved): string
    {
        $address = $isUnsaved ? Request::text('mail_to') : $this->mail->address();
        $button = ['type' => 'button', 'class' => 'btn btn-default', 'id' => 'tally-test-mail',
                   'style' => 'flex: none', 'onclick' => self::TEST_SCRIPT];
        $input = ['placeholder' => 'Off', 'inputmode' => 'email', 'style' => 'min-width: 0'];
        $html = Html::input('mail_to', $address, $input) . Html::tag('button', $button, 'Send a Test');
        return Html::field(
            'mail_to',
            'Fraud Cap: E-mail',
            Html::tag('div', ['style' => 'display: flex; gap: 0.5em; white-space: nowrap'], $html),
            "This address gets an e-mail within two minutes of each new toll fraud lock, through FreePBX's mailer. "
                . 'It also gets one when the node has been down for five minutes, and one when it is back.'
        );
    }

    /** @param bool $isUnsaved Show what the user has sent. */
    public function render(bool $isUnsaved): string
    {
        $buttonHtml = Html::tag('p', [], Html::tag('button', ['class' => 'btn btn-default'], 'Save the Address'));
        return '<h2>Toll fraud alerts</h2>' . Html::form('mail', $this->renderField($isUnsaved) . $buttonHtml);
    }
}
