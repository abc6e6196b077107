# Reduces a service of deploy/systemd to what the systemd 219 of CentOS 7 supports. install.sh applies it with sed -r on
# any version before 239.

# The comments describe the full unit.
/^#/d
1i# install.sh has reduced this unit for a systemd before 239. See OLDER SYSTEMS in tallyd(8).

# There is no "+" prefix, but all commands except ExecStart= can run as root.
s/^(Exec[A-Za-z]+=-?)\+/\1/
/^User=tally$/aPermissionsStartOnly=yes

# Like StateDirectory=, create the directory before tallyd first runs, and give it to the user if it has another owner.
/^ExecStartPre=.*tallyd /{h;d}
/^StateDirectory=/G
s|^StateDirectory=([[:graph:]]+)|ExecStartPre=/bin/sh -ec 'mkdir -p /var/lib/\1; cd /var/lib/\1; chmod 700 .; [ -n "`find . -maxdepth 0 -user tally`" ] \|\| chown -R tally:tally .'|
s|^CacheDirectory=([[:graph:]]+)|ExecStartPre=/usr/bin/install -d -o tally -g tally -m 755 /var/cache/\1|
/^(StateDirectoryMode|RuntimeDirectoryPreserve)=/d

# Stored sockets can be neither named nor removed, so none are stored. The workers still outlive a restart, and the
# marker tells tallyd and tallyctl doctor about the difference.
s/^FileDescriptorStoreMax=.*/Environment=TALLY_REDUCED_UNIT=1/
/^(ExecStopPost|NotifyAccess|RestartKillSignal)=/d
# It was ExecStopPost= that paused after a failed start.
s/^RestartSec=[0-9]+ms$/RestartSec=2s/

# These settings have an older or weaker form. StartLimitInterval= belongs in [Service].
/^StartLimitIntervalSec=0$/d
/^Restart=/aStartLimitInterval=0
s/^ProtectSystem=strict$/ProtectSystem=full/
s/^SyslogIdentifier=%N$/SyslogIdentifier=%p@%i/

# Groups of system calls are unknown, so the filter would allow only the few calls that it names.
/^SystemCall(Filter|ErrorNumber)=/d

# systemd would warn about each of these unknown settings.
/^(KeyringMode|LockPersonality|MemoryDenyWriteExecute|OOMPolicy|ProcSubset|RemoveIPC)=/d
/^PrivateMounts=/d
/^Protect(Clock|ControlGroups|Hostname|Kernel[A-Za-z]+|Proc)=/d
/^Restrict(Namespaces|Realtime|SUIDSGID)=/d
