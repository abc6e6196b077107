<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The browser's request. */
class Request
{
    /** @var array<string, string|array> The fields of the form that was not saved before the last redirect. */
    private static array $kept = [];

    /** Keeps the posted fields for the page after the redirect. */
    public static function keepInput(): void
    {
        $_SESSION['tally_input'] = $_POST;
    }

    /** Makes the kept fields this request's. Returns the action of their form, or an empty text if there are none. */
    public static function takeInput(): string
    {
        self::$kept = $_SESSION['tally_input'] ?? [];
        unset($_SESSION['tally_input']);
        return self::$kept ? self::text('action') : '';
    }

    public static function has(string $name): bool
    {
        return isset($_POST[$name]) || isset(self::$kept[$name]);
    }

    /** Returns a field of the form or the URL, or an empty text. FreePBX alters some fields of $_REQUEST. */
    public static function text(string $name): string
    {
        $value = $_POST[$name] ?? self::$kept[$name] ?? $_GET[$name] ?? '';
        return is_string($value) ? trim($value) : '';
    }

    /** @return string[] */
    public static function texts(string $name): array
    {
        return array_values(array_filter((array) ($_POST[$name] ?? self::$kept[$name] ?? []), 'is_string'));
    }

    /** FreePBX checks the referrer of each request that has an action. */
    public static function postedAction(): string
    {
        return $_POST ? self::text('action') : '';
    }

    /** Returns the name of FreePBX's user, or an empty text on the command line. */
    public static function user(): string
    {
        return (string) ($_SESSION['AMP_user']->username ?? '');
    }
}
