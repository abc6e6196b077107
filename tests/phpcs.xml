<?xml version="1.0"?>
<ruleset name="Tally">
  <rule ref="PSR12"/>
  <rule ref="Generic.PHP.RequireStrictTypes"/>
  <!-- FreePBX's names of classes and methods do not follow PSR-12, and their stand-ins share one file. -->
  <rule ref="PSR1"><exclude-pattern>tests/*</exclude-pattern></rule>
  <rule ref="PSR1.Classes"><exclude-pattern>tests/*</exclude-pattern></rule>
  <rule ref="Squiz.Classes.ValidClassName"><exclude-pattern>tests/*</exclude-pattern></rule>
  <!-- FreePBX loads this file by its name, without an autoloader. -->
  <rule ref="PSR1.Files.SideEffects"><exclude-pattern>Tally.class.php</exclude-pattern></rule>
</ruleset>
