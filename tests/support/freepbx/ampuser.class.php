<?php

// Stands in for the user in FreePBX's session.

declare(strict_types=1);

class ampuser
{
    public string $username;
    public array $sections;
    public int $_lastactivity; // phpcs:ignore PSR2.Classes.PropertyDeclaration.Underscore

    public function checkSection(string $section)
    {
        return in_array($section, $this->sections, true);
    }
}
