<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Messages for the next page that the user sees. FreePBX redirects after it has saved an extension. */
class Messages
{
    /** @param string $level success, info, warning or danger. */
    public static function add(string $level, string $text): void
    {
        $_SESSION['tally_messages'][$text] = $level;
    }

    /** Returns the messages as HTML, and forgets them. */
    public static function take(): string
    {
        $messages = $_SESSION['tally_messages'] ?? [];
        unset($_SESSION['tally_messages']);
        return implode('', array_map([Html::class, 'alert'], $messages, array_keys($messages)));
    }
}
