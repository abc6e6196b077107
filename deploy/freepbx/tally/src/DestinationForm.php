<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The list of destinations, and the form for one. */
class DestinationForm
{
    private const NAME = ['pattern' => '[\w.\-]{1,64}', 'required' => true];
    private const NUMBER = ['inputmode' => 'numeric', 'pattern' => '[1-9]\d{0,8}', 'required' => true];
    /**
     * The title, the effect and the fields of each kind. A field has a label, a default, attributes and help. The
     * subroutine's argument is the values of the fields, joined by an equals sign.
     */
    private const KINDS = [
        'limit' => ['Call Limit', 'Allows a number of concurrent calls, and gives further callers a busy signal.', [
            ['Name of the Limit', '', self::NAME,
             'Up to 64 letters, digits and ._-, such as support. Destinations and trunks with the same name share the '
                . 'limit, also on other PBXs.'],
            ['Concurrent Calls', '', self::NUMBER, 'A number from 1, such as 10.']]],
        'trunk-destination' => [
            'Limited Trunk',
            'Sends calls to a trunk, within the limit on its page. If the trunk is full, the caller gets congestion.',
            []],
        'blacklist' => ['Blacklist', 'Rejects the callers on the list "blacklist", which you edit in the console.', []],
        'night' => ['Night Switch', 'While the switch "night" is on in the console, dials an internal number.', [
            ['Number at Night', '', ['pattern' => '[0-9*#+]{1,32}', 'required' => true],
             'An extension, a queue, or *201 for the voicemail of 201.']]],
        'last-agent' => ['Last Agent', 'First rings the extension that the caller last spoke to within a day.', [
            ['Ring Time', '15', ['pattern' => '[1-9]\d{0,3}'] + self::NUMBER, 'From 1 to 9999 seconds, such as 15.']]],
        'ticket' => ['Ticket Number', "Says the caller's number of the day, and puts it before the caller ID name.", [
            ['Counter', 'tickets', ['pattern' => '[\w.\-]{1,55}'] + self::NAME,
             'Up to 55 letters, digits and ._-, such as tickets. Destinations with the same counter share it.']]]];

    private Pbx $pbx;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    public function renderList(): string
    {
        $rows = $links = '';
        foreach ($this->pbx->destinations->all() as $id => $destination) {
            $link = ['href' => "config.php?display=tally&view=destination&id=$id"];
            $cells = [Html::tag('a', $link, Html::text($destination['name'])),
                      Html::text(self::KINDS[$destination['kind']][0] . " $destination[argument]"),
                      Html::text($this->describe($destination['next']))];
            $rows .= '<tr><td>' . implode('</td><td>', $cells) . '</td></tr>';
        }
        foreach (self::KINDS as $kind => [$title, $effect]) {
            $link = ['href' => "config.php?display=tally&view=destination&kind=$kind", 'title' => $effect];
            $links .= Html::tag('a', $link + ['class' => 'btn btn-default'], "Add $title") . ' ';
        }
        $header = '<tr><th>Name</th><th>Kind</th><th>Continues At</th></tr>';
        return '<h2>Destinations</h2>'
            . '<p>Choose them under Tally wherever FreePBX offers destinations. If Tally is down, calls continue.</p>'
            . ($rows ? Html::tag('table', ['class' => 'table'], $header . $rows) : '') . "<p>$links</p>";
    }

    /** @param bool $isUnsaved Show what the user has sent. */
    public function render(bool $isUnsaved): string
    {
        $id = Request::text('id');
        $stored = $this->pbx->destinations->all()[$id] ?? null;
        $kind = $stored['kind'] ?? Request::text('kind');
        if (!isset(self::KINDS[$kind])) {
            return Html::alert('danger', 'This destination does not exist.');
        }
        [$title, $effect, $fields] = self::KINDS[$kind];
        $destination = $isUnsaved ? self::posted($kind) : $stored ?? ['name' => '', 'argument' => '', 'next' => ''];
        $generations = $this->pbx->trunkGenerations;
        if ($isUnsaved && $generations->deleted([Destinations::trunkOf($destination['next'])])) {
            $destination['next'] = '';
        }
        $html = $generations->renderField() . Html::field(
            'name',
            'Name',
            Html::input('name', $destination['name'], ['required' => true, 'data-invalid' => 'Enter a name.']),
            'Lists of destinations show this name.'
        );
        $values = $destination['argument'] === '' ? [] : explode('=', $destination['argument']);
        foreach ($fields as $i => [$label, $default, $attributes, $help]) {
            $html .= Html::field(
                "field$i",
                $label,
                Html::input("field$i", $values[$i] ?? $default, $attributes + ['data-invalid' => "$label: $help"]),
                $help
            );
        }
        if ($kind === 'trunk-destination') {
            $select = Html::select(
                'trunk',
                ['' => 'Choose one'] + $this->pbx->trunks(),
                (string) Destinations::trunkOf($destination['next'])
            );
            $html .= Html::field('trunk', 'Trunk', $select, "FreePBX's own destination Trunks bypasses the limit.");
        } else {
            $html .= Html::field(
                'goto0',
                'Continue At',
                drawselects($destination['next'], 0, false, false),
                'Where calls go afterwards.'
            );
        }
        if (!$this->pbx->settings->isSubmitted() && !$this->pbx->manualSetup()->loads(ManualSetup::TRUNK_FILE)) {
            $html = Html::alert('warning', 'Calls only pass through until you submit Applications > Tally.') . $html;
        }
        $query = "&view=destination&kind=$kind" . ($stored ? "&id=$id" : '');
        return "<h2>$title</h2>" . Html::tag('p', [], Html::text($effect))
            . Html::mainForm('destination', $html, $query) . ($stored ? Html::form('delete', '', $query) : '');
    }

    /** @return array<string, string> The labels of the action bar's buttons, by their names. */
    public function buttons(): array
    {
        $buttons = ['submit' => 'Submit', 'reset' => 'Reset'];
        if (isset($this->pbx->destinations->all()[Request::text('id')])) {
            return $buttons + ['delete' => 'Delete'];
        }
        return isset(self::KINDS[Request::text('kind')]) ? $buttons : [];
    }

    public function save(): void
    {
        $id = Request::text('id');
        $stored = $this->pbx->destinations->all()[$id] ?? null;
        $kind = $stored['kind'] ?? Request::text('kind');
        if (!isset(self::KINDS[$kind]) || ($id !== '' && !$stored)) {
            throw new Failure('This destination does not exist.');
        }
        $destination = self::posted($kind);
        $this->checkFields($destination);
        $this->pbx->trunkGenerations->check([Destinations::trunkOf($destination['next'])]);
        $this->pbx->destinations->save($stored ? (int) $id : null, $destination);
        $this->pbx->forgetDeleted();
    }

    private function checkFields(array $destination): void
    {
        ['kind' => $kind, 'argument' => $argument, 'next' => $next] = $destination;
        foreach (self::KINDS[$kind][2] as $i => [$label, , $attributes, $help]) {
            if (!preg_match("/^$attributes[pattern]$/D", Request::text("field$i"))) {
                throw new Failure("$label is invalid. $help");
            }
        }
        if ($kind === 'trunk-destination' && $next === '') {
            throw new Failure('Choose a trunk.');
        }
        if ($kind === 'night' && $this->pbx->lacksNumber($argument)) {
            throw new Failure("Number at Night: $argument does not exist. If it is a new voicemail or feature code, "
                . 'click Apply Config first.');
        }
    }

    private static function posted(string $kind): array
    {
        $values = array_map(fn (int $i) => Request::text("field$i"), array_keys(self::KINDS[$kind][2]));
        if ($kind === 'trunk-destination') {
            $next = Request::text('trunk') === '' ? '' : Destinations::trunkTarget((int) Request::text('trunk'));
        } else {
            // FreePBX's first list names the category, whose own list has the destination.
            $next = Request::text(Request::text('goto0') . '0');
        }
        return ['name' => Request::text('name'), 'kind' => $kind, 'argument' => implode('=', $values), 'next' => $next];
    }

    private function describe(string $target): string
    {
        $description = $this->pbx->freepbx->Destinations->getDestination($target)['description'] ?? $target;
        return html_entity_decode($description, ENT_QUOTES);
    }
}
