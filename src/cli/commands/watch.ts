/** `watch`: prints an API response, or runs a program with it now and after each change. */

import { readWatch, type Watch, type WatchParameters } from '../../agent/watch/definition.ts';
import { followWatch, type WatchNews } from '../../agent/watch/follow.ts';
import { textOf } from '../../base/errors/text.ts';
import { parseGoBool } from '../../base/go/bool.ts';
import { Indenter } from '../../base/json/indent.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, DATACENTER_FLAGS, usingAgent } from '../agent-api.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { type Listed, warnIfHidden } from '../hidden-lists.ts';

/** If a program writes more, only its last bytes are shown. */
const OUTPUT_BYTES_MAX = 1024 * 1024;
const TEXTS = ['key', 'prefix', 'name', 'service', 'state', 'filter'] as const;
const ONLY_OWN_EVENTS =
  'Warning: -datacenter is ignored here. An agent gets only the events of its own datacenter.\n';

const FLAGS: readonly FlagSpec[] = [
  ...AGENT_FLAGS,
  ...DATACENTER_FLAGS,
  {
    name: 'type',
    kind: 'string',
    help: 'What to watch: key, keyprefix, services, nodes, service, checks or event.',
  },
  { name: 'key', kind: 'string', help: 'With -type=key: the key to watch.' },
  { name: 'prefix', kind: 'string', help: 'With -type=keyprefix: the prefix to watch.' },
  { name: 'service', kind: 'string', help: 'With -type=service or checks: the service to watch.' },
  { name: 'tag', kind: 'list', help: 'With -type=service: a tag that instances must have.' },
  {
    name: 'passingonly',
    kind: 'string',
    help: 'With -type=service: true leaves out instances that are not passing.',
  },
  { name: 'state', kind: 'string', help: 'With -type=checks: the state of the checks to watch.' },
  { name: 'name', kind: 'string', help: 'With -type=event: the name of the event to watch.' },
  { name: 'filter', kind: 'string', help: 'Watch only what matches this filter expression.' },
  {
    name: 'shell',
    kind: 'string',
    help: 'false: run the program without a shell.',
    fallback: 'true',
  },
];

/** `onInterrupt`: calls `stop` at an interrupt. */
export function watchCommand(world: World, onInterrupt: (stop: () => void) => void): Command {
  return {
    path: ['watch'],
    does: {
      usually: 'reads',
      readsSecrets: (flags) => ['key', 'keyprefix', 'event'].includes(flags.string('type') ?? ''),
    },
    json: 'prints nothing but JSON',
    synopsis: 'Watches for changes, and runs a program for each',
    group: 'Data',
    explanation: `
Without a program, prints the present answer as JSON and exits. A program
runs at once and after each change, with that JSON on standard input. Values
of keys and payloads of events are in base64 there, and a missing key is null.
If the program fails, the watch ends.

The token needs "read" for what is watched: the key, the event, or the service
and its nodes.`,
    examples: [
      '-type=service -service=web ./write-upstreams',
      `-type=key -key=shop/config 'jq -r ".Value // empty" | base64 -d > shop.conf'`,
      '-type=event -name=deploy ./deploy',
      '-type=checks -state=critical',
    ],
    parameters: '[program...]',
    argumentKind: 'verbatim',
    flags: FLAGS,
    run: (flags, terminal) => {
      const stop = new AbortController();
      onInterrupt(() => stop.abort());
      const watch = watchOf(flags);
      if (watch.type === 'event' && flags.has('datacenter')) terminal.err(ONLY_OWN_EVENTS);
      return usingAgent({ flags, terminal, disk: world.disk }, (api) =>
        run(api, watch, flags, { world, terminal, stop }),
      );
    },
  };
}

/** What the types of watches list. */
const LISTED: Readonly<Record<string, readonly Listed[]>> = {
  keyprefix: ['key'],
  nodes: ['node'],
  services: ['service'],
  service: ['service', 'node'],
  checks: ['service', 'node'],
};

interface Running {
  readonly world: Pick<World, 'programs' | 'clock' | 'disk'>;
  readonly terminal: Terminal;
  /** Ends the watch. */
  readonly stop: AbortController;
}

async function run(
  api: AgentApi,
  watch: Watch,
  flags: Flags,
  { world, terminal, stop }: Running,
): Promise<number> {
  let failure: CommandError | undefined;
  const end = (text: string): void => {
    failure = new CommandError(text);
    stop.abort();
  };
  const handle = async (news: WatchNews): Promise<void> => {
    if (flags.rest.length > 0) {
      const problem = await runProgram(flags, news, { world, terminal, signal: stop.signal });
      if (problem !== undefined && !stop.signal.aborted) end(problem);
      return;
    }
    terminal.out(`${new Indenter().indent(news.json)}\n`);
    const listed = LISTED[watch.type];
    if (listed !== undefined && /^(\[\]|\{\}|null)$/.test(news.json.trim())) {
      await warnIfHidden(api, terminal, listed, flags.string('prefix'));
    }
    stop.abort();
  };
  let answered = false;
  await followWatch(
    {
      watch,
      clock: world.clock,
      ask: async (path, _token, signal) => {
        const answer = await api.ask({ method: 'GET', path, signal });
        answered = true;
        return answer;
      },
      handle,
      // After a first response, errors are only reported, since the agent may be back soon.
      failed: (reason) => {
        if (answered) terminal.err(`Watch errored: ${reason}\n`);
        else end(`Error querying Consul agent: ${reason}`);
      },
    },
    stop.signal,
  );
  if (failure !== undefined) throw failure;
  return 0;
}

function watchOf(flags: Flags): Watch {
  if (!flags.string('type')) throw new UsageError('Watch type must be specified');
  const passing = flags.string('passingonly') ?? '';
  const passingOnly = passing === '' ? false : parseGoBool(passing);
  if (passingOnly === null) {
    throw new CommandError(`Failed to parse passingonly flag: ${JSON.stringify(passing)}`);
  }
  const parameters: WatchParameters = {
    type: flags.string('type'),
    ...Object.fromEntries(
      TEXTS.flatMap((name) => (flags.string(name) ? [[name, flags.string(name)]] : [])),
    ),
    ...(flags.list('tag').length > 0 && { tag: flags.list('tag') }),
    ...(passingOnly && { passingonly: true }),
  };
  try {
    const watch = readWatch(parameters);
    if (!/^(connect|agent)_/.test(watch.type)) return watch;
  } catch (error) {
    throw new CommandError(textOf(error), { cause: error });
  }
  throw new CommandError(`Type ${flags.string('type')} is not supported in the CLI tool`);
}

interface Surroundings {
  readonly world: Pick<World, 'programs'>;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

/** Resolves to the error text if the program fails; `undefined` if it succeeds. */
async function runProgram(
  flags: Flags,
  { index, json }: WatchNews,
  { world, terminal, signal }: Surroundings,
): Promise<string | undefined> {
  const inShell = parseGoBool(flags.string('shell') ?? 'true') !== false;
  const args = inShell ? ['/bin/sh', '-c', flags.rest.join(' ')] : flags.rest;
  try {
    const end = await world.programs.run({
      args,
      environment: { CONSUL_INDEX: index },
      input: `${json}\n`,
      outputBytesMax: OUTPUT_BYTES_MAX,
      timeoutMs: 0,
      signal,
    });
    terminal.out(Buffer.from(end.output));
    return end.code === 0 ? undefined : `Error executing handler: exit status ${end.code}`;
  } catch (error) {
    return `Error executing handler: ${textOf(error)}`;
  }
}
