<?php

declare(strict_types=1);

namespace FreePBX\modules;

require_once __DIR__ . '/autoload.php';

/**
 * The hooks that FreePBX calls. The module stores settings and adds hooks to the dialplan. Tally's include files and
 * its node decide every call, and `tallyctl doctor` judges the settings.
 */
class Tally extends \FreePBX_Helpers implements \BMO
{
    /** @var object FreePBX expects this property to be public and untyped. */
    public $FreePBX;
    private ?Tally\Pbx $pbx = null;
    private ?Tally\BulkHandler $bulk = null;
    private ?Tally\MainPage $mainPage = null;
    /** @var array<string, true> The extensions that this request has deleted. */
    private array $deleted = [];

    public function __construct(?object $freepbx = null)
    {
        $this->FreePBX = $freepbx;
    }

    public function pbx(): Tally\Pbx
    {
        return $this->pbx ??= new Tally\Pbx($this->FreePBX, $this);
    }

    public function mainPage(): Tally\MainPage
    {
        return $this->mainPage ??= new Tally\MainPage($this->pbx());
    }

    /** FreePBX calls this after it has rendered a page of the module. */
    public function getActionBar(): array
    {
        return $this->mainPage()->actionBar();
    }

    /** FreePBX calls this for an upgrade too. It records a new module as installed only afterwards. */
    public function install(): void
    {
        $status = $this->FreePBX->Modules->getInfo('tally')['tally']['status'] ?? MODULE_STATUS_NOTINSTALLED;
        if ($status === MODULE_STATUS_NOTINSTALLED) {
            (new Tally\Labels($this->pbx()))->suggest();
        }
        $this->pbx()->tasks->clear();
        // FreePBX runs its jobs one after another, by their last argument. Others have 100, and may take long.
        $this->FreePBX->Job->addClass('tally', 'minute', Tally\MinuteJob::class, '* * * * *', 30, true, 10);
        $this->FreePBX->Job->addClass('tally', 'doctor', Tally\Job::class, '*/15 * * * *');
    }

    public function uninstall(): void
    {
        $destinations = $this->pbx()->destinations;
        try {
            $destinations->leaveInDialplan();
        } catch (Tally\Failure $failure) {
            out("Warning: {$failure->getMessage()}, so calls to Tally's former destinations will end.");
        }
        foreach ($destinations->bypassAll() as $user) {
            out('Warning: ' . Tally\Html::text($user) . ' still leads to a former destination of Tally, which FreePBX '
                . 'will report as a bad destination. Choose another.');
        }
        (new Tally\Dashboard($this->pbx()))->clear();
    }

    /** Runs after the modules whose contexts it changes. */
    public static function myDialplanHooks(): int
    {
        return 900;
    }

    public function doDialplanHook(object &$dialplan): void
    {
        $this->pbx()->attempt('write the dialplan', fn () => (new Tally\Dialplan($this->pbx(), $dialplan))->write());
        $this->pbx()->attempt('record that the secrets apply', fn () => $this->pbx()->newSecrets->clear());
        $this->pbx()->attempt('find deleted extensions', fn () => (new Tally\Removals($this->pbx()))->decide());
        $this->pbx()->attempt('request the labels', fn () => (new Tally\Labels($this->pbx()))->request());
    }

    public function updateDashboard(): void
    {
        $this->pbx()->attempt('check the setup', fn () => (new Tally\Dashboard($this->pbx()))->update());
    }

    /** The dashboard only shows what this has stored, so that a frozen node does not delay it. */
    public function runEveryMinute(): void
    {
        $this->pbx()->attempt('report fraud locks', fn () => (new Tally\LockMail($this->pbx()))->reportNewLocks());
        $this->pbx()->attempt('report an outage', fn () => (new Tally\OutageMail($this->pbx()))->check());
        $this->pbx()->attempt('update the dashboard', fn () => (new Tally\Dashboard($this->pbx()))->refresh());
        $this->pbx()->attempt('check the backups', fn () => (new Tally\Dashboard($this->pbx()))->checkBackups());
        $this->pbx()->writeRestoredPhones();
        $this->pbx()->attempt('remove phones', fn () => (new Tally\Removals($this->pbx()))->run());
        $this->pbx()->attempt('write the labels', fn () => (new Tally\Labels($this->pbx()))->write());
    }

    /** @return string[] */
    public static function myConfigPageInits(): array
    {
        return ['extensions', 'users', 'trunks', 'routing'];
    }

    public function doConfigPageInit(string $page): void
    {
        // These pages are visited before a new trunk or route can take the ID of a deleted one.
        if (in_array($page, ['tally', 'trunks', 'routing'], true)) {
            $this->pbx()->attempt('check the trunks and routes', fn () => $this->pbx()->forgetDeleted());
        }
        if ($page === 'trunks') {
            $this->pbx()->attempt('save the limit', fn () => (new Tally\TrunkPage($this->pbx()))->save());
        } elseif ($page === 'extensions' || $page === 'users') {
            // FreePBX saves the extension at the position 5, and redirects after the last position.
            $GLOBALS['currentcomponent']->addprocessfunc('tally_save_extension', 9);
        }
    }

    /** @return string[] */
    public static function myGuiHooks(): array
    {
        return ['core'];
    }

    public function doGuiHook(object &$page): void
    {
        $display = Tally\Request::text('display');
        if ($display === 'extensions' || $display === 'users') {
            $this->pbx()->attempt('show its tab', fn () => (new Tally\ExtensionPage($this->pbx()))->addTab($page));
        }
        if (in_array($display, ['extensions', 'users', 'trunks'], true)) {
            echo Tally\Messages::take();
        }
    }

    /**
     * FreePBX saves an extension by deleting and adding it. Its GraphQL mutation updateExtension does so without
     * `$isEdit`, so a deletion counts only if the same request does not add the number again.
     */
    public function onDeleteUser(?string $extension, ?bool $isEdit = false): void
    {
        if (!$isEdit) {
            $this->deleted["$extension"] = true;
            register_shutdown_function(fn () => $this->recordDeletion("$extension"));
        }
    }

    public function onAddUser(?string $extension): void
    {
        unset($this->deleted["$extension"]);
    }

    private function recordDeletion(string $extension): void
    {
        if (isset($this->deleted[$extension])) {
            $pbx = $this->pbx();
            $pbx->attempt('forget the extension', fn () => $pbx->settings->forget($extension));
            $pbx->attempt('schedule its removal', fn () => (new Tally\Removals($pbx))->recordDeletion($extension));
            $pbx->attempt('record the deletion', fn () => (new Tally\Leftovers($pbx))
                ->recordDeletion($pbx->phone($extension)));
        }
    }

    public function bulkHeaders(string $type): array
    {
        return Tally\BulkHandler::headers($type);
    }

    /** @param string|array $type An array has the type in `moduletype`, beside other modules' options. */
    public function bulkExport($type): array
    {
        return $this->bulk()->export(is_array($type) ? $type['moduletype'] : $type);
    }

    public function bulkPrepare(string $type): array
    {
        $this->pbx()->attempt('check the trunks', fn () => $this->bulk()->prepare($type));
        return ['status' => true];
    }

    public function bulkImport(string $type, array $rows): array
    {
        return $this->bulk()->import($type, $rows);
    }

    private function bulk(): Tally\BulkHandler
    {
        return $this->bulk ??= new Tally\BulkHandler($this->pbx());
    }
}
