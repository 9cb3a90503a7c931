/** The help of all commands as the manual page mobius(1), in roff: `mobius help -man`. */

import { MOBIUS_VERSION } from '../../base/version.ts';
import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { Command } from '../command.ts';
import { jsonFormsOf } from '../derived.ts';
import { byName, examplesOf, flagsOf, JSON_TITLE, twinsOf } from './usage.ts';

const DESCRIPTION = `mobius lets programs in different datacenters find and call each other through one TLS port of a gateway.
It is compatible with the protocols, the HTTP API and the command line of Consul.

Flags have one dash or two, and their value follows an equals sign or a space.`;

const CONNECTION = `Most commands send requests to the HTTP API of an agent.
Unless you name another, they use the node in ./mobius-data, or else the one that "mobius service install" has set up, with its management token if they may read it.`;

const FILES: readonly (readonly [path: string, meaning: string])[] = [
  ['/var/lib/mobius', 'The data directory of the service.'],
  ['/etc/mobius/service.json', 'The flags that "mobius service install" remembers.'],
  ['/etc/mobius/environment', 'Environment variables of the service.'],
  ['/etc/systemd/system/mobius.service', 'The unit of the service.'],
];

export function manPage(program: string, commands: readonly Command[]): string {
  const sorted = byName(commands);
  const connection = sorted.map(flagsOf).find((flags) => flags.connection.length > 0)?.connection;
  return [
    `.TH ${program.toUpperCase()} 1 "" "${program} ${MOBIUS_VERSION}" "User Commands"`,
    // Neither hyphens nor stretched spaces in the names of flags.
    ...['.nh', '.ad l'],
    ...['.SH NAME', `${program} \\- service catalog and mesh across datacenters`],
    ...['.SH SYNOPSIS', `.B ${program}`, '\\fIcommand\\fR [\\fIflags\\fR] [\\fIarguments\\fR]'],
    ...['.SH DESCRIPTION', ...paragraphs(DESCRIPTION)],
    ...['.SH FLAGS OF THE CONNECTION', ...paragraphs(CONNECTION), ...flagList(connection ?? [])],
    ...['.SH COMMANDS', ...sorted.flatMap((command) => section(program, command))],
    ...['.SH FILES', ...FILES.flatMap(([path, meaning]) => item(path, meaning))],
  ].join('\n');
}

function section(program: string, command: Command): readonly string[] {
  const { own, connection } = flagsOf(command);
  const call = `${program} ${command.path.join(' ')} [flags] ${command.parameters}`.trimEnd();
  return [
    ...['.SS', escaped(call)],
    ...paragraphs(`${command.synopsis}.`),
    ...paragraphs(command.explanation ?? ''),
    ...twinsOf(program, command).flatMap(paragraphs),
    ...examplesOf(program, command).flatMap((line) => ['.IP', escaped(line)]),
    ...flagList(own),
    ...jsonFormsOf(command).flatMap(({ says, fields }) => [
      ...paragraphs(`${JSON_TITLE}: ${says}`),
      ...Object.entries(fields).flatMap(([name, meaning]) => item(name, meaning)),
    ]),
    ...paragraphs(connection.length === 0 ? '' : 'It also takes the flags of the connection.'),
  ];
}

function flagList(flags: readonly FlagSpec[]): readonly string[] {
  return flags
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, kind, help, fallback }) => {
      const value = kind === 'bool' ? '' : `=${kind === 'list' ? 'value' : kind}`;
      return item(`-${name}${value}`, fallback ? `${help} The default is ${fallback}.` : help);
    });
}

function item(term: string, meaning: string): readonly string[] {
  return ['.TP', `\\fB${escaped(term)}\\fR`, escaped(meaning)];
}

function paragraphs(text: string): readonly string[] {
  const parts = text.split(/\n{2,}/).map((part) => part.replace(/^\n+/, '').trimEnd());
  return parts.filter((part) => part !== '').flatMap((part) => ['.PP', escaped(part)]);
}

const SPECIAL: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '`': '\\(ga',
};

/** Dashes and quotes stay those of ASCII, so that examples can be copied. A line may begin with a dot. */
function escaped(text: string): string {
  const code = (char: string) =>
    (char.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return text
    .replace(/[\\'`-]|\P{ASCII}/gu, (char) => SPECIAL[char] ?? `\\[u${code(char)}]`)
    .replace(/^\./gm, '\\&.');
}
