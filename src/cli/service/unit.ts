/** The systemd unit that `service install` writes, and what an agent and that unit agree on. */

import { ENVIRONMENT_FILE } from '../../base/service-files.ts';

export const UNIT_NAME = 'mobius.service';
export const UNIT_FILE = `/etc/systemd/system/${UNIT_NAME}`;
export const USER = 'mobius';
/** The home of that user, and the data directory unless another is named. */
export const STATE_DIRECTORY = '/var/lib/mobius';
/** The first line of the unit. A unit without it is an operator's own, and is never touched. */
export const UNIT_MARK = '# Written by "mobius service install".';

/** `EX_TEMPFAIL` of sysexits.h: the agent has ended in order to be started again. */
export const RESTART_EXIT_CODE = 75;
/** The status that a node of `start` reports to systemd when it is of use. */
export const READY_STATUS = 'ready';

export interface UnitSettings {
  /** The program and its arguments. None is a secret. */
  readonly command: readonly [string, ...string[]];
  readonly dataDir: string;
  readonly isFederated: boolean;
  /** Further directories that the node may write to. */
  readonly writable: readonly string[];
}

/** The unit hides these directories, or replaces them with empty ones. */
export function isHiddenFromService(path: string): boolean {
  return /^\/(home|root|run\/user|tmp|var\/tmp)(\/|$)/.test(path);
}

export function unitText({ command, dataDir, isFederated, writable }: UnitSettings): string {
  const assertion = `# On an empty directory, "start" would begin a server without access control.
AssertPathExists=${plain(dataDir)}/federation
`;
  return `${UNIT_MARK}
# That command replaces this file. Make your own changes with "systemctl edit mobius".

[Unit]
Description=mobius
Documentation=man:mobius(1)
Wants=network-online.target
After=network-online.target
RequiresMountsFor=${quoted(dataDir)}
ConditionFileIsExecutable=${plain(command[0])}
${isFederated ? assertion : ''}# An address or a disk may come late, so the restarts never end.
StartLimitIntervalSec=0

[Service]
Type=notify
# The agent reports its start by running systemd-notify.
NotifyAccess=all
# A large store on a slow disk may need more than the usual 90 s, at every try.
TimeoutStartSec=30min
User=${USER}
Group=${USER}
${execStart(command)}
ExecReload=/bin/sh -c 'kill -HUP $MAINPID'
WorkingDirectory=${STATE_DIRECTORY}
EnvironmentFile=-${ENVIRONMENT_FILE}
SyslogIdentifier=mobius
LimitNOFILE=65536

# For "mobius operator restart", the agent exits with this code.
Environment=MOBIUS_SUPERVISED=true
SuccessExitStatus=${RESTART_EXIT_CODE}
RestartForceExitStatus=${RESTART_EXIT_CODE}
Restart=on-failure
RestartSec=1
# The agent stops its child processes itself, and outlives the loss of one.
KillMode=mixed
OOMPolicy=continue

StateDirectory=mobius
StateDirectoryMode=0700
UMask=0077
${writeAccess(dataDir, writable)}
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectProc=invisible
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
ProtectHostname=yes
RemoveIPC=yes
NoNewPrivileges=yes
# For a gateway on port 443, and DNS on port 53.
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
AmbientCapabilities=CAP_NET_BIND_SERVICE
# Netlink lists the addresses of the host.
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
# V8 compiles code at run time, which rules out MemoryDenyWriteExecute.
SystemCallArchitectures=native
SystemCallFilter=@system-service @pkey
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
`;
}

/**
 * systemd opens each path of `ReadWritePaths` before it starts the node. A share that hangs or is
 * stale would keep the node down, also with "-", which excuses only a missing path. So further
 * directories are named only where `ProtectSystem=full` makes them read-only.
 */
function writeAccess(dataDir: string, writable: readonly string[]): string {
  const named = writable.filter((path) => /^\/(usr|etc|boot|efi)(\/|$)/.test(path));
  const protection =
    named.length === writable.length
      ? 'ProtectSystem=strict'
      : '# With "strict", a broken share for backups would keep the node from starting.\nProtectSystem=full';
  const paths = [dataDir, ...named.map((path) => `-${path}`)];
  return `${protection}\nReadWritePaths=${paths.map(quoted).join(' ')}`;
}

/** A drop-in file that replaces the command of the unit. */
export function otherCommandText(command: readonly string[]): string {
  return `[Service]\nExecStart=\n${execStart(command)}\n`;
}

/** systemd replaces `$NAME` in a command, also within quotes. */
function execStart(command: readonly string[]): string {
  return `ExecStart=${command.map((word) => quoted(word).replaceAll('$', '$$$$')).join(' ')}`;
}

function quoted(word: string): string {
  return /^[\w@+=:,./-]+$/.test(word) ? word : `"${plain(word).replace(/["\\]/g, '\\$&')}"`;
}

/** `%` begins a specifier in every setting, and a line break would begin another setting. */
function plain(text: string): string {
  if (/\p{Cc}/u.test(text)) {
    throw new Error(`A unit cannot hold ${JSON.stringify(text)}: it has a control character.`);
  }
  return text.replaceAll('%', '%%');
}

/** In the form of `EnvironmentFile`, which takes a backslash as a shell does in double quotes. */
export function environmentText(variables: Readonly<Record<string, string>>): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}="${value.replace(/["\\`$]/g, '\\$&')}"\n`)
    .join('');
}
