/** The help of all commands as a page of the manual: `mobius help -markdown`. */

import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { Command, JsonForm } from '../command.ts';
import { jsonFormsOf } from '../derived.ts';
import { FORMAT, SHORT_JSON } from '../json-output.ts';
import { byName, examplesOf, flagsOf, twinsOf } from './usage.ts';

const OUTPUT = `On a terminal, errors, warnings and failed members have colours, unless \`NO_COLOR\` is set, and long
commands show their progress. In a pipe or a file, the output is plain text.
A command whose section describes an output of \`-format=json\` takes that flag, or \`-json\` for short. The default is
\`-format=pretty\`. [Scripts](../operate/scripts.md) explains \`-format=json\` and \`-datacenter=all\`.`;

const ORDER = `Flags may stand before or after the arguments, and \`--\` ends them. In \`lock\`, \`exec\`, \`watch\` and
\`connect envoy\`, all words from the first argument on belong to the program. A single word after the first argument of
\`kv put\`, \`intention create\`, \`intention check\` or \`acl set-agent-token\` is the second argument, also with a dash.`;

const DATA_DIR = `Beside the data directory of a node of \`start\`, commands use its agent and its \`management.token\`. Elsewhere, they use
the directory of \`service install\` as if \`-data-dir\` had named it, if they may read it:

| You name | Agent | Token |
| --- | --- | --- |
| nothing, or the address of that node | the node | \`management.token\`, if the directory has it; else the diagnosis token, if the command only reads |
| another address | that address | none |
| a token, or \`-token=\` for none | the default address; with \`-data-dir\`, the node | that token |

The diagnosis token reads no keys, events, ACLs or backups, so a command for those is sent without a token. A server
without a federation is found only while it runs.

\`login\`, \`logout\` and \`connect envoy\` never use \`management.token\`. \`login\` sends a secret of yours, so it finds
its agent as if you had named a token. If the agent does not answer or refuses, the error says what was used.
An empty list comes with a warning if the token may not read everything.`;

const CONNECTION = `Commands send requests to the HTTP API of an agent, at \`http://…\`, \`https://…\` or \`unix://…\`. A flag has
precedence over its variable. Either flag for a token has precedence over both \`CONSUL_HTTP_TOKEN\` and
\`CONSUL_HTTP_TOKEN_FILE\`, and a file over a token. Three variables have no flag:

- \`CONSUL_HTTP_SSL=true\` uses HTTPS, whatever the address says.
- \`CONSUL_HTTP_SSL_VERIFY=false\` does not verify the certificate of the agent.
- \`CONSUL_HTTP_AUTH=user:password\` is for an HTTP proxy in front of the agent.`;

export function markdown(program: string, commands: readonly Command[]): string {
  const sorted = byName(commands);
  const connection = sorted.map(flagsOf).find((flags) => flags.connection.length > 0)?.connection;
  const firsts = sorted.filter(({ path }, at) => path[0] !== sorted[at - 1]?.path[0]);
  return [
    '# Commands',
    '<!-- made by `npm run readme` -->',
    `\`${program} COMMAND -h\` prints the same.`,
    ORDER,
    OUTPUT,
    firsts.map(({ path }) => `[${path[0]}](#${path.join('-')})`).join(' · '),
    ...(connection === undefined
      ? []
      : ['## Flags of the connection', CONNECTION, table(connection), DATA_DIR]),
    ...sorted.flatMap((command) => section(program, command)),
  ].join('\n\n');
}

function section(program: string, command: Command): readonly string[] {
  const name = command.path.join(' ');
  const { own, connection } = flagsOf(command);
  const listed = own.filter((flag) => flag !== FORMAT && flag !== SHORT_JSON);
  const call = `${program} ${name} [flags] ${command.parameters}`.trimEnd();
  return [
    `## ${name}`,
    `\`${call}\``,
    `${command.synopsis}.`,
    command.explanation?.trim() ?? '',
    ...twinsOf(program, command),
    `\`\`\`\n${examplesOf(program, command).join('\n')}\n\`\`\``,
    listed.length === 0 ? '' : table(listed),
    ...jsonFormsOf(command).flatMap(formParagraphs),
    connection.length === 0
      ? ''
      : 'It also takes the [flags of the connection](#flags-of-the-connection).',
  ].filter((paragraph) => paragraph !== '');
}

function formParagraphs({ says, fields }: JsonForm): readonly string[] {
  const rows = Object.entries(fields).map(
    ([name, meaning]) => `| \`${name}\` | ${meaning.replaceAll('|', '\\|')} |`,
  );
  const head = ['| Field | Meaning |', '| --- | --- |'];
  return [
    `Output of \`-format=json\`: ${says}`,
    rows.length === 0 ? '' : [...head, ...rows].join('\n'),
  ];
}

function table(flags: readonly FlagSpec[]): string {
  const rows = flags
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, kind, fallback, help }) => {
      const standard = fallback ? `\`${fallback}\`` : '';
      return `| \`-${name}\` | ${kind} | ${standard} | ${help.replaceAll('|', '\\|')} |`;
    });
  return ['| Flag | Type | Default | Meaning |', '| --- | --- | --- | --- |', ...rows].join('\n');
}
