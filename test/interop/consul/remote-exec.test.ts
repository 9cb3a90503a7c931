/**
 * `exec` runs programs on the agents that allow it. With a real Consul, command lines, servers and
 * agents of both makers work together.
 */

import { execFile } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, type Maker, MixedDatacenter } from '../mixed-datacenter.ts';
import { consulPeer, pathOr } from '../peers/find.ts';
import { BUNDLE } from '../program.ts';

const CONSUL = pathOr('remote programs beside a real Consul', consulPeer());
const LIMIT_MS = 120_000;
/** The command ends after this time without output. A busy machine needs more than the default. */
const QUIET = '-wait=8s';

interface Variant {
  readonly server: Maker;
  readonly clients: readonly [Maker, Maker];
  readonly subnet: number;
}

const OURS: Variant = { server: 'mobius', clients: ['mobius', 'mobius'], subnet: 71 };
const MIXED: readonly Variant[] = [
  { server: 'mobius', clients: ['mobius', 'consul'], subnet: 73 },
  { server: 'consul', clients: ['mobius', 'consul'], subnet: 75 },
];
const CALLERS: readonly Maker[] = CONSUL === null ? ['mobius'] : ['mobius', 'consul'];

interface Job {
  readonly args: readonly string[];
  readonly input?: string;
  /** Exit code of the command. */
  readonly exit: 0 | 2;
  /** Output and exit code of the program on each node. */
  readonly nodes: Readonly<Record<string, readonly [output: string, exit: number]>>;
}

const count = (to: number): string => Array.from({ length: to }, (_, at) => at + 1).join('');

const JOBS: Readonly<Record<string, Job>> = {
  'a command of the shell on all clients': {
    args: ['echo $((6 * 7))'],
    exit: 0,
    nodes: { client1: ['42', 0], client2: ['42', 0] },
  },
  'a program without a shell on one node': {
    args: ['-node=^client2$', '-shell=false', 'echo', '$HOME'],
    exit: 0,
    nodes: { client2: ['$HOME', 0] },
  },
  'a script with much output where a service has a tag': {
    args: ['-service=^web$', '-tag=blue', '-'],
    input: '#!/bin/sh\nseq 1 3000\nexit 3\n',
    exit: 2,
    nodes: { client1: [count(3000), 3] },
  },
  'nothing, on a server with default settings': {
    args: ['-node=server', 'true'],
    exit: 0,
    nodes: {},
  },
};

interface Outcome {
  readonly exit: number;
  readonly text: string;
}

function run(caller: Maker, agent: Agent, { args, input }: Job): Promise<Outcome> {
  const [file = '', ...before] = caller === 'consul' ? [CONSUL ?? ''] : [process.execPath, BUNDLE];
  const env = { ...process.env, CONSUL_HTTP_ADDR: agent.http };
  return new Promise((resolve) => {
    const child = execFile(
      file,
      [...before, 'exec', QUIET, ...args],
      { env, timeout: LIMIT_MS },
      (error, out, err) => resolve({ exit: Number(error?.code ?? 0), text: out + err }),
    );
    child.stdin?.end(input);
  });
}

/** The output of each node without line ends, because pieces of it may end within a line. */
function nodesOf(text: string): Job['nodes'] {
  const ends = text.matchAll(/^==> (\S+): finished with exit code (-?\d+)$/gm);
  return Object.fromEntries(
    Array.from(ends, ([, node = '', exit]) => {
      const lines = text.matchAll(new RegExp(`^ {4}${node}: ?(.*)$`, 'gm'));
      return [node, [Array.from(lines, ([, line]) => line).join(''), Number(exit)]];
    }),
  );
}

describe.each([OURS, ...(CONSUL === null ? [] : MIXED)])(
  'on a server of $server with clients of $clients',
  (variant) => {
    let datacenter: MixedDatacenter;
    beforeAll(async () => {
      datacenter = await MixedDatacenter.start({
        consul: CONSUL ?? '',
        subnet: variant.subnet,
        servers: [variant.server],
        clients: variant.clients,
        security: 'open',
        clientSettings: {
          disable_remote_exec: false,
        },
      });
      for (const [at, client] of datacenter.clients.entries()) {
        const web = { Name: 'web', Tags: [at === 0 ? 'blue' : 'green'] };
        const { status, text } = await client.put('/v1/agent/service/register', web);
        expect(status, text).toBe(200);
      }
    }, LIMIT_MS);
    afterAll(() => datacenter?.stop());

    test.each(CALLERS)('%s runs programs', { timeout: LIMIT_MS }, async (caller) => {
      const agents = datacenter.agents;
      const outcomes = await Promise.all(
        Object.entries(JOBS).map(async ([title, job], at) => {
          const { exit, text } = await run(caller, agents[at % agents.length] as Agent, job);
          return [title, { ...job, exit, nodes: nodesOf(text) }, text] as const;
        }),
      );
      for (const [title, seen, text] of outcomes) {
        expect(seen, `${title}:\n${text}`).toEqual(JOBS[title]);
        const nodes = Object.keys(seen.nodes).length;
        expect(text).toContain(`${nodes} / ${nodes} node(s) completed / acknowledged\n`);
      }
      const left = await datacenter.servers[0]?.ask('/v1/kv/_rexec?keys');
      expect(left?.status, left?.text).toBe(404);
    });
  },
);
