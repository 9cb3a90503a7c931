/** What the token may do, so that buttons can follow it. Questions of one moment share a request. */

import { type Signal, signal } from '@preact/signals';
import { rightsVersion, send, token } from './client.ts';
import { settings } from './settings.ts';

/** The limit of `/v1/internal/acl/authorize`. */
export const QUESTIONS_MAX = 64;
/** The agent does not learn of every change in another datacenter, so an answer is asked for again after this time. */
const FRESH_MS = 15_000;
const ANSWERS_MAX = 2_000;

export interface Right {
  /** As in rules: `key`, `service`, `intention`, `node`, `session`, `agent`, `acl`, `operator`, … */
  readonly resource: string;
  readonly access: 'read' | 'list' | 'write';
  readonly name?: string;
  readonly dc?: string;
}

interface Answer {
  readonly right: Right;
  /** `undefined` without an answer. */
  readonly allowed: Signal<boolean | undefined>;
  askedAt: number;
  /** The `rightsVersion` at that time. */
  version: number;
}

const answers = new Map<string, Answer>();
let waiting: Answer[] = [];

/**
 * Whether the token has the right. A component that calls this is drawn again when the answer
 * arrives. Until then, and if there is none, it is `true`: the server decides in any case.
 */
export function can(right: Right): boolean {
  return answerOn(right) ?? true;
}

/** The same, but `false` without an answer. Agents shorten a list without a word, so only then is it whole. */
export function isKnownRight(right: Right): boolean {
  return answerOn(right) ?? false;
}

function answerOn(right: Right): boolean | undefined {
  if (!settings.acls) return true;
  const key = JSON.stringify([token.value, right.resource, right.access, right.name, right.dc]);
  if (answers.size > ANSWERS_MAX) answers.clear();
  const answer = answers.get(key) ?? {
    right,
    allowed: signal<boolean | undefined>(),
    askedAt: 0,
    version: 0,
  };
  answers.set(key, answer);
  const version = rightsVersion.value;
  if (Date.now() - answer.askedAt > FRESH_MS || answer.version !== version) {
    Object.assign(answer, { askedAt: Date.now(), version });
    if (waiting.push(answer) === 1) queueMicrotask(askWaiting);
  }
  return answer.allowed.value;
}

/** What it takes to admit a machine or a site, and to remove one. */
export function rightsOverMembers(dc?: string): readonly Right[] {
  return ['operator', 'acl'].map((resource) => ({ resource, access: 'write', ...(dc && { dc }) }));
}

/** What it takes to write a config entry. */
export function rightToWrite(kind: string, name: string): Right {
  if (kind === 'service-intentions') return { resource: 'intention', access: 'write', name };
  if (kind.startsWith('service-')) return { resource: 'service', access: 'write', name };
  return { resource: 'mesh', access: 'write' };
}

/** `key:write on "a/b"` */
export function rightText({ resource, access, name }: Right): string {
  return `${resource}:${access}${name ? ` on ${JSON.stringify(name)}` : ''}`;
}

function askWaiting(): void {
  const all = waiting;
  waiting = [];
  for (const dc of new Set(all.map(({ right }) => right.dc))) {
    const there = all.filter(({ right }) => right.dc === dc);
    while (there.length > 0) void ask(dc, there.splice(0, QUESTIONS_MAX));
  }
}

async function ask(dc: string | undefined, asked: readonly Answer[]): Promise<void> {
  const json = asked.map(({ right }) => ({
    Resource: right.resource,
    Segment: right.name ?? '',
    Access: right.access,
  }));
  const got = await send('POST /v1/internal/acl/authorize', { dc }, { json }).catch(() => []);
  asked.forEach((answer, at) => {
    answer.allowed.value = got[at]?.Allow;
  });
}
