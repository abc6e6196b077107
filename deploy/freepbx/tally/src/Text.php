<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Prepares a name from FreePBX or the node for places that take one line of plain text. */
class Text
{
    /** Returns valid UTF-8, in which each run of control characters has become a space. */
    public static function line(string $text): string
    {
        $valid = htmlspecialchars_decode(htmlspecialchars($text, ENT_NOQUOTES | ENT_SUBSTITUTE), ENT_NOQUOTES);
        return trim(preg_replace('/[\p{Cc}\x{2028}\x{2029}]+/u', ' ', $valid));
    }

    /** Joins the node's phrases into sentences, and omits empty ones. */
    public static function sentences(string ...$texts): string
    {
        return implode(' ', array_map(fn (string $text) => ucfirst(rtrim($text, '.')) . '.', array_filter($texts)));
    }

    public static function count(int $number, string $noun): string
    {
        return "$number $noun" . ($number === 1 ? '' : 's');
    }

    /** Works like line() for a name that one of FreePBX's forms has stored with HTML entities. */
    public static function decode(string $stored): string
    {
        return self::line(html_entity_decode($stored, ENT_QUOTES));
    }
}
