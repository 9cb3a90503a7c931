/**
 * The command lines of the sweep. They are made from the list of commands, as those of `twice.test.ts`
 * are, so a new command is swept with the examples of its help.
 */

import type { Command, Effect } from '../../../../src/cli/command.ts';
import { createNodeWorld } from '../../../../src/world/node/node-world.ts';
import { allCommands, nameOf } from '../../../support/agents/all-commands.ts';
import { CASES, ELSEWHERE, effectOfLine, FILES } from '../cases.ts';
import {
  buildAgedFederation,
  buildByHand,
  buildEmptiedPrimary,
  buildFederation,
  FIRST_GOSSIP_KEY,
  type Stage,
} from './stages.ts';

interface SweepCase {
  /** These two replace those of `CASES`. */
  readonly before?: readonly string[];
  readonly lines?: readonly string[];
  /** In place of the federation. */
  readonly build?: () => Promise<Stage>;
  /** The command takes other hosts away, so only the hub's server is asked, failed and restarted. */
  readonly asks?: 'server';
  /** Words on standard output that count as a warning. */
  readonly warns?: string;
  /** The answer of a line that changes nothing. It prints that or fails with a reason, whatever step fails. */
  readonly answers?: RegExp;
  /** Objects that may stay, if the command says so. */
  readonly leaves?: { readonly objects: RegExp; readonly saying: RegExp };
  /** Objects that a failed run may leave in a state between, until it is repeated. */
  readonly passes?: RegExp;
  /** Only steps with such a name are failed. */
  readonly steps?: RegExp;
  /** The line finds nothing to change, so only its calls fail. */
  readonly changesNothing?: true;
}

export interface SweptLine
  extends Pick<SweepCase, 'warns' | 'answers' | 'leaves' | 'passes' | 'steps' | 'changesNothing'> {
  /** The command and its line together. */
  readonly title: string;
  readonly command: string;
  readonly line: string;
  readonly effect: Effect;
  /** Whole command lines. `$ID` is the first ID that the last of them prints. */
  readonly before: readonly string[];
  /** The earlier lines of the same command, which run after those. */
  readonly earlier: readonly string[];
  readonly build: () => Promise<Stage>;
}

function serviceFile(port: number, ...checkIds: readonly string[]): string {
  const checks = checkIds.map((id) => ({ id, name: `${id} of ${port}`, ttl: '1h' }));
  return JSON.stringify({ service: { name: 'web', port, checks } });
}

export const DESK_FILES: Readonly<Record<string, string>> = {
  ...FILES,
  '/data/shops.hcl': 'hub = "hub"\ngroup "shops" { sites = ["shop"] }\n',
  '/data/service.json': serviceFile(8080, 'alive', 'ready'),
  '/data/moved-service.json': serviceFile(8081, 'alive', 'ready', 'warm'),
};

const NEW_KEY = Buffer.alloc(32, 2).toString('base64');

/** A port must close although the primary does not answer, so its permit is removed afterwards. */
const PERMIT = {
  objects: /^acl\/policies host-|^acl\/tokens .* on app-1/,
  saying: /keeps? its permit/,
};

/** A command with lines of different kinds has a list of cases. */
const SWEEP_CASES: Readonly<Record<string, SweepCase | readonly SweepCase[]>> = {
  apply: { passes: /^kv\/\?recurse fleet\/applied|^config\/exported-services/ },
  event: { changesNothing: true },
  expose: {
    lines: ['-allow=till stock 5432', '-remove stock', '-allow=till@shop stock 5432'],
    leaves: PERMIT,
  },
  'federation admit': { before: ['federation remove -yes west'], asks: 'server' },
  'federation expel': { asks: 'server' },
  'federation remove': { asks: 'server' },
  'federation promote': { lines: ['-yes west'] },
  'federation retire-address': { lines: ['-force 10.1.0.11:8443'] },
  'federation shape': { lines: ['-relays=hub', '-through=hub:west', '-reset'] },
  'force-leave': { changesNothing: true },
  'history undo': {
    lines: ['-key=undone -at=2027-01-01T00:00:04Z -force -yes'],
    build: buildAgedFederation,
  },
  'intention create': {
    before: ['expose -allow=web mail 2525', 'reach -as=web mail 12525'],
    lines: ['-replace -deny web mail', '-replace -deny -ahead till@shpo db'],
  },
  join: { changesNothing: true },
  keyring: {
    build: buildByHand,
    lines: [`-install=${NEW_KEY}`, `-use=${NEW_KEY}`, `-remove=${FIRST_GOSSIP_KEY}`],
  },
  'kv put': { lines: ['shop/price 12'] },
  'kv unshare': { before: ['kv share prices/ shop west'] },
  logout: { changesNothing: true },
  members: { lines: ['-datacenter=shop'], answers: /^Node .*\nshop-1 .* shop .*\n$/ },
  'operator raft remove-peer': { changesNothing: true },
  'operator join-primary': {
    changesNothing: true,
    build: buildEmptiedPrimary,
    lines: [''],
    warns: 'payroll',
    steps: /List|primary-join/,
  },
  'operator restart': {
    before: ['apply -yes /data/shops.hcl'],
    lines: ['-yes -datacenter=shop', '-yes -outdated=false -group=shops'],
    changesNothing: true,
    steps: /site-agent|Site\.|kv|KVS|federation\/sites/,
  },
  reach: [
    { lines: ['-as=till stock 15432', '-remove 15432'], leaves: PERMIT },
    { lines: ['-stdio -as=admin ssh.shop'], answers: /^shop-1\n$/ },
  ],
  reload: { lines: ['-datacenter=shop'], answers: /^Configuration reload triggered on shop-1\n$/ },
  'services register': { lines: ['/data/service.json', '/data/moved-service.json'] },
  'services deregister': { before: ['services register /data/service.json'] },
  'status accept': { lines: ['spare.server:west'] },
  'status unaccept': { before: ['status accept spare.server:west'], lines: ['spare.server:west'] },
  'troubleshoot call': {
    lines: ['-datacenter=shop -as=till ssh.shop'],
    answers: /The call from till on shop-1 to ssh\S* works/,
  },
};

function listLines(described: Command): readonly SweptLine[] {
  const cases = [SWEEP_CASES[nameOf(described)]].flat();
  return cases.flatMap((own) => listLinesOfCase(described, own));
}

function listLinesOfCase(described: Command, own: SweepCase | undefined): readonly SweptLine[] {
  const command = nameOf(described);
  const asksAgent = described.flags.some(({ name }) => name === 'http-addr');
  if (!asksAgent || (own === undefined && ELSEWHERE[command])) return [];
  const before = own?.before ?? CASES[command]?.before ?? [];
  const isChange = (line: string) =>
    ['sets', 'removes', 'acts'].includes(effectOfLine(described, line));
  const lines = own?.lines ?? (CASES[command]?.lines ?? described.examples).filter(isChange);
  return lines.map((line, position) => {
    const earlier = lines.slice(0, position);
    const words = [...before, command, ...earlier, line].join(' ');
    const build = own?.build ?? (() => buildFederation(words, own?.asks ?? 'client'));
    const title = `${command} ${line}`.trim();
    const effect = effectOfLine(described, line);
    return { ...own, title, command, line, effect, before, earlier, build };
  });
}

export const SWEPT_LINES = allCommands(createNodeWorld()).flatMap(listLines);
