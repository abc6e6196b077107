<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Shows the findings of `tallyctl doctor` and of the node's status on FreePBX's dashboard and on the module's page. */
class Dashboard
{
    private const DOCTOR_SECONDS = 20;
    /** The page that has the settings of each of doctor's checks. */
    private const PAGES = ['rules' => 'Applications > Tally', 'trunks' => 'Connectivity > Trunks'];

    private Pbx $pbx;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
    }

    public function update(): void
    {
        $this->pbx->forgetDeleted();
        $doctor = $this->askDoctor();
        $this->pbx->store->setConfig('doctor', $doctor);
        $findings = array_diff($this->currentFindings() + $doctor, ['info']);
        $notifications = $this->pbx->freepbx->Notifications;
        $notifications->delete('tally', 'doctor');
        if ($findings) {
            $add = in_array('danger', $findings, true) ? 'add_error' : 'add_warning';
            $html = Html::text(implode("\n", array_keys($findings)));
            $notifications->$add('tally', 'doctor', 'Tally needs attention', $html, 'config.php?display=tally');
        }
    }

    public function clear(): void
    {
        $this->pbx->freepbx->Notifications->delete('tally', 'doctor');
        $this->pbx->freepbx->Notifications->delete('tally', 'hook');
    }

    /** doctor's findings are those of the last update, because it can take longer than a page may. */
    public function render(): string
    {
        $findings = $this->currentFindings() + ($this->pbx->store->getConfig('doctor') ?: []);
        return implode('', array_map([Html::class, 'alert'], $findings, array_keys($findings)));
    }

    /** @return array<string, string> The level of each finding, by its text: info, warning or danger. */
    private function currentFindings(): array
    {
        $findings = [];
        try {
            $status = $this->pbx->node->request('GET', 'status');
            foreach ([...$status['problems'] ?? [], ...$status['notices'] ?? []] as $problem) {
                $level = ($problem['severity'] ?? '') === 'not ok' ? 'danger' : 'warning';
                $findings[self::sentences($problem['what'], $problem['do'] ?? '')] = $level;
            }
            $locked = array_column($this->pbx->node->request('GET', 'locks')['locks'], 'phone');
            if ($locked) {
                $names = implode(', ', array_slice($locked, 0, 10)) . (count($locked) > 10 ? ' and others' : '');
                $findings["Locked for toll fraud: $names. Change each extension's secret and remove its forwards. "
                    . 'Then unlock it on its tab Tally.'] = 'warning';
            }
        } catch (Failure $failure) {
            $findings[$failure->getMessage()] = 'danger';
        }
        if (!$this->pbx->manualSetup()->loads(ManualSetup::MAIN_FILE)) {
            $findings['No minutes are counted, because extensions_custom.conf does not include '
                . ManualSetup::MAIN_FILE . '. ' . Installation::setupAdvice()] = 'danger';
        }
        foreach ($this->pbx->destinations->all() as $destination) {
            if (!empty($destination['has_lost_trunk'])) {
                $findings["The destination \"$destination[name]\" ends calls, because its trunk was deleted. "
                    . 'Choose another under Applications > Tally.'] = 'danger';
            }
        }
        return $findings;
    }

    /** @return array<string, string> See currentFindings(). */
    private function askDoctor(): array
    {
        try {
            $checks = Installation::tallyctl('doctor', self::DOCTOR_SECONDS);
        } catch (Failure $failure) {
            return [$failure->getMessage() => 'danger'];
        }
        $findings = [];
        $pages = $this->pbx->manualSetup()->lines ? [] : self::PAGES;
        foreach ($checks as $line) {
            ['check' => $check, 'ok' => $isOk, 'degraded' => $isDegraded, 'what' => $what, 'do' => $remedy] = $line;
            if ($check === 'skipped') {
                $findings[self::sentences("FreePBX runs tallyctl doctor as its web user. " . ucfirst($what))] = 'info';
            } elseif (!$isOk || $isDegraded) {
                $hasPage = isset($pages[$check]) && strpos("$what $remedy", ' > ') === false;
                $text = self::sentences("$check: $what", $remedy, $hasPage ? "see $pages[$check]" : '');
                $findings[$text] = $isOk ? 'warning' : 'danger';
            }
        }
        return $findings;
    }

    private static function sentences(string ...$texts): string
    {
        return implode(' ', array_map(fn (string $text) => ucfirst(rtrim($text, '.')) . '.', array_filter($texts)));
    }
}
