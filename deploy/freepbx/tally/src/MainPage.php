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

    /** Returns the page. A POST redirects instead, so that a reload repeats nothing. */
    public function respond(): string
    {
        if (Request::postedAction() !== '') {
            header('Location: config.php?display=tally' . $this->post(), true, 303);
            exit;
        }
        $unsaved = Request::takeInput();
        if (Request::text('view') === 'destination') {
            $html = $this->destinations->render($unsaved === 'destination');
            $this->buttons = $this->destinations->buttons();
        } else {
            $importHtml = $this->renderImport();
            $formsHtml = !$importHtml ? $this->rules->render(Request::has('revision'))
                : $importHtml . (new MailForm($this->pbx))->render(Request::has('mail_to'));
            $html = (new Dashboard($this->pbx))->renderAround($formsHtml . $this->destinations->renderList());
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

    /** Performs the posted action, unless it is the second of a double click. Returns the rest of the next URL. */
    private function post(): string
    {
        $action = Request::postedAction();
        $digest = sha1(serialize([$_GET, $_POST]));
        try {
            [$lastDigest, $confirmation] = $_SESSION['tally_last_post'] ?? ['', null];
            $confirmation = $digest === $lastDigest ? $confirmation : $this->perform($action);
        } catch (Failure $failure) {
            Messages::add('danger', "Nothing was saved. {$failure->getMessage()}");
            if (!$failure instanceof StaleForm) {
                Request::keepInput();
            }
            $query = array_intersect_key($_GET, ['view' => true, 'kind' => true, 'id' => true]);
            return $query ? '&' . http_build_query($query, '', '&') : '';
        }
        if ($confirmation === null || $action === 'test-mail') {
            Request::keepInput();
        }
        if ($confirmation !== null) {
            $_SESSION['tally_last_post'] = [$digest, $confirmation];
            Messages::add('success', $confirmation);
        }
        return '';
    }

    /** Returns the confirmation, or null if nothing has been done. */
    private function perform(string $action): ?string
    {
        switch ($action) {
            case 'rules':
                return $this->rules->save() ? 'The rules are saved. Click Apply Config.' : null;
            case 'mail':
                (new MailForm($this->pbx))->save();
                return 'The address is saved.';
            case 'test-mail':
                return (new MailForm($this->pbx))->sendTest();
            case 'import':
                (new Import($this->pbx))->run();
                return 'The settings are imported. Click Apply Config.';
            case 'destination':
                $this->destinations->save();
                return 'The destination is saved. Click Apply Config.';
            case 'delete':
                $this->pbx->destinations->delete((int) Request::text('id'));
                return 'The destination is deleted. Click Apply Config.';
            default:
                return null;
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
