<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** The browser's request. */
class Request
{
    /** Returns a field of the form or the URL, or an empty text. FreePBX alters some fields of $_REQUEST. */
    public static function text(string $name): string
    {
        $value = $_POST[$name] ?? $_GET[$name] ?? '';
        return is_string($value) ? trim($value) : '';
    }

    /** @return string[] */
    public static function texts(string $name): array
    {
        return array_values(array_filter((array) ($_POST[$name] ?? []), 'is_string'));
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
