<?php

// Loads the module's classes from src/.

declare(strict_types=1);

spl_autoload_register(function (string $class): void {
    $file = __DIR__ . '/src/' . str_replace('FreePBX\\modules\\Tally\\', '', $class, $isOwn) . '.php';
    if ($isOwn && is_file($file)) {
        require $file;
    }
});
