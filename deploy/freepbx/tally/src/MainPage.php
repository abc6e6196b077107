<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Applications > Tally: the findings, the rules or the offer to import them, and the destinations. */
class MainPage
{
    private Pbx $pbx;
    private RulesForm $rules;
    private DestinationForm $destinations;
    /** @var array<string, string> The labels of the action bar's buttons, by their names. */
    private array $buttons = [];

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
        $this->rules = new RulesForm($pbx);
        $this->destinations = new DestinationForm($pbx);
    }

    /** Performs the request's action, and returns the page. */
    public function respond(): string
    {
        $action = Request::postedAction();
        try {
            $this->perform($action);
            $isRefused = false;
        } catch (Failure $failure) {
            Messages::add('danger', "Nothing was saved. {$failure->getMessage()}");
            $isRefused = true;
        }
        if (Request::text('view') === 'destination' && ($action === '' || $isRefused)) {
            $html = $this->destinations->render($isRefused && $action === 'destination');
            $this->buttons = $this->destinations->buttons();
        } else {
            $importHtml = $this->renderImport();
            $formsHtml = !$importHtml ? $this->rules->render()
                : $importHtml . (new MailForm($this->pbx))->render(isset($_POST['mail_to']));
            $html = (new Dashboard($this->pbx))->render() . $formsHtml . $this->destinations->renderList();
            $this->buttons = $importHtml ? ['submit' => 'Import']
                : ['submit' => $this->rules->submitLabel(), 'reset' => 'Reset'];
        }
        return '<div class="container-fluid"><h1>Tally</h1>' . Messages::take()
            . "<div class=\"fpbx-container\"><div class=\"display full-border\">$html</div></div></div>";
    }

    /** Returns the buttons of the page that respond() has returned, in the format of FreePBX's action bar. */
    public function actionBar(): array
    {
        $bar = [];
        foreach ($this->buttons as $name => $label) {
            $bar[$name] = ['name' => $name, 'id' => $name, 'value' => $label];
        }
        return $bar;
    }

    private function perform(string $action): void
    {
        if ($action === 'rules') {
            $this->rules->save();
        } elseif ($action === 'mail') {
            (new MailForm($this->pbx))->save();
            Messages::add('success', 'The address is saved.');
        } elseif ($action === 'test-mail') {
            $this->rules->keepInput();
            (new MailForm($this->pbx))->sendTest();
        } elseif ($action === 'import') {
            (new Import($this->pbx))->run();
            Messages::add('success', 'The settings are imported. Click Apply Config.');
        } elseif ($action === 'destination') {
            $this->destinations->save();
        } elseif ($action === 'delete') {
            $this->pbx->destinations->delete((int) Request::text('id'));
        }
    }

    private function renderImport(): string
    {
        $lines = array_map(
            fn (array $line) => "$line[path]:$line[number]: $line[text]",
            $this->pbx->manualSetup()->lines
        );
        $explanation = 'These lines set Tally up by hand, and stay in force. Import moves their settings into this '
            . 'page, and comments them out. Uninstalling the module then ends the rules.';
        $html = Html::tag('p', [], $explanation) . Html::tag('pre', [], Html::text(implode("\n", $lines)));
        return $lines ? '<h2>Manual setup</h2>' . Html::mainForm('import', $html) : '';
    }
}
