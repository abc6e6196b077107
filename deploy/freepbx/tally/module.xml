<module>
  <rawname>tally</rawname>
  <repo>unsupported</repo>
  <name>Tally</name>
  <!-- This does not follow Tally's version. FreePBX disables a module whose files have a newer version than its
       database, so an interrupted upgrade would end all rules. -->
  <version>1.0.0</version>
  <publisher>The Tally developers</publisher>
  <license>MIT</license>
  <candisable>no</candisable>
  <category>Applications</category>
  <description>Sets up Tally's outbound rules, trunk limits and destinations. Tally's package installs and upgrades this module.</description>
  <menuitems>
    <tally>Tally</tally>
    <tallyconsole category="Reports">Tally Console</tallyconsole>
  </menuitems>
  <depends>
    <phpversion>7.4.0</phpversion>
    <module>core ge 16.0</module>
  </depends>
  <supported><version>17.0</version></supported>
  <hooks>
    <core class="Core" namespace="FreePBX\modules">
      <method callingMethod="delUser" class="Tally" namespace="FreePBX\modules">onDeleteUser</method>
      <method callingMethod="addUser" class="Tally" namespace="FreePBX\modules">onAddUser</method>
    </core>
    <framework class="Reload" namespace="FreePBX">
      <method callingMethod="postReload" class="Tally" namespace="FreePBX\modules">updateDashboard</method>
    </framework>
    <bulkhandler class="Bulkhandler" namespace="FreePBX\modules" priority="900">
      <method callingMethod="getHeaders" class="Tally" namespace="FreePBX\modules">bulkHeaders</method>
      <method callingMethod="export" class="Tally" namespace="FreePBX\modules">bulkExport</method>
      <method callingMethod="validate" class="Tally" namespace="FreePBX\modules">bulkPrepare</method>
      <method callingMethod="import" class="Tally" namespace="FreePBX\modules">bulkImport</method>
    </bulkhandler>
  </hooks>
</module>
