/**
 * One round in which the leader of a hub asks its sites and the other datacenters whether they have
 * followed a move. It stores their answers, so that a shop which has answered by day counts at night.
 */

import { sameValue } from '../../base/same-value.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import { wanAddress } from '../../federation/gateway-addresses.ts';
import {
  listMoves,
  listRegisteredMoves,
  retirementRow,
} from '../../federation/moves/former-addresses.ts';
import { placesIn } from '../../federation/sites/places.ts';
import type { SiteLinksView } from '../../federation/sites/view.ts';
import { FederationStateQuery } from '../../model/federation/federation-state.ts';
import { AddressTrial, AddressTrialReply } from '../../model/federation/former-address.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { FEDERATION_STATE_GET } from '../../rpc/methods/federation-state.ts';
import { OPERATOR_TRY_ADDRESS } from '../../rpc/methods/former-addresses.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadataEntries } from '../../state/store/read/small-tables.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import type { Needs } from '../endpoints/deps.ts';
import { excerpt } from '../peering/faults.ts';
import {
  type Confirmation,
  confirmationKey,
  type Dialer,
  listDialers,
  listFollowers,
  readConfirmations,
} from './followers.ts';

/** Longer than a dial and a handshake at the other end may take. */
const ANSWER_MS = 30 * SECOND_MS;
/** Each trial is a new connection to the leader, which admits only so many strangers at once. */
const AT_ONCE = 16;

export interface AskingDeps extends Needs<'store' | 'raftApply' | 'clock' | 'datacenter' | 'log'> {
  readonly rpc: RpcCaller;
  readonly links: () => SiteLinksView;
  /** A token that may read federation states in other datacenters. Sites never get it. */
  readonly token: () => string;
}

/** Why a question has brought no confirmation. The chart `address-moves` decides when it is repeated. */
export type Setback = 'unreachable' | 'unanswered' | 'unaware';
/** By `confirmationKey`. */
export type Setbacks = ReadonlyMap<string, Setback>;

interface Question {
  readonly dialer: Dialer;
  readonly address: string;
  readonly key: string;
}

interface Outcome {
  readonly answer?: Pick<Confirmation, 'state' | 'error'>;
  readonly setback?: Setback;
}

const STORED: Outcome = { answer: { state: 'stored', error: '' } };

export async function askFollowers(
  deps: AskingDeps,
  resting: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<Setbacks> {
  const { store, datacenter } = deps;
  const view = store.view();
  const known = readConfirmations(view);
  const questions = [...new Set(listMoves(view).map(({ to }) => to))].flatMap((address) =>
    listDialers(view, datacenter).map((dialer) => {
      return { dialer, address, key: confirmationKey(address, dialer) };
    }),
  );
  const open = questions.filter(({ key }) => !['reaches', 'stored'].includes(stateOf(known, key)));
  const due = open.filter(({ key }) => !resting.has(key));
  const outcomes = new Map<string, Outcome>();
  const work = async (): Promise<void> => {
    for (let next = due.pop(); next !== undefined && !signal.aborted; next = due.pop()) {
      outcomes.set(next.key, await ask(deps, next, signal));
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  signal.throwIfAborted();
  const answers = questions.flatMap(({ dialer: { name, mark }, address, key }) => {
    const answer = outcomes.get(key)?.answer ?? known.get(key);
    return answer ? { address, name, mark, state: answer.state, error: answer.error } : [];
  });
  if (!sameValue(answers, [...known.values()])) {
    await writeRecord(deps.raftApply, ROWS.addressConfirmations, { answers });
  }
  await retireUnneeded(deps);
  await forgetRetirements(deps);
  return new Map(
    [...outcomes].flatMap(([key, { setback }]) => (setback ? [[key, setback] as const] : [])),
  );
}

function stateOf(known: ReadonlyMap<string, Confirmation>, key: string): string {
  return known.get(key)?.state ?? '';
}

async function ask(deps: AskingDeps, question: Question, signal: AbortSignal): Promise<Outcome> {
  const { dialer } = question;
  try {
    if (dialer.kind === 'site') return await askSite(deps, question, signal);
    if (dialer.kind === 'spoke') return await askSpoke(deps, question, signal);
    return await askDatacenter(deps, question, signal);
  } catch (error) {
    // The status names the place as unconfirmed, and has the reason why its link is down.
    deps.log.debug('cannot ask whether a place has the new address', { to: dialer.name, error });
    return { setback: 'unanswered' };
  }
}

function outcomeOf({ IsStored, Error: error }: AddressTrialReply): Outcome {
  if (!IsStored) return { setback: 'unaware' };
  if (error === '') return { answer: { state: 'reaches', error: '' } };
  return {
    answer: { state: 'unreachable', error: printable(excerpt(error)) },
    setback: 'unreachable',
  };
}

async function askSite(
  deps: AskingDeps,
  { dialer: { name }, address }: Question,
  signal: AbortSignal,
): Promise<Outcome> {
  const end = deps.links().get(name);
  if (!end?.isOnline || end.link === undefined || end.told === null) return {};
  const trial = AddressTrial.of({ Datacenter: name, Name: deps.datacenter, Address: address });
  const limits = { signal, timeoutMs: ANSWER_MS };
  const reply = await end.link.call(OPERATOR_TRY_ADDRESS.name, encode(AddressTrial, trial), limits);
  return outcomeOf(decode(AddressTrialReply, reply));
}

async function askSpoke(deps: AskingDeps, question: Question, signal: AbortSignal) {
  const { dialer, address: Address } = question;
  const trial = { Datacenter: dialer.name, Name: deps.datacenter, Address, Token: deps.token() };
  return outcomeOf(await deps.rpc.call(OPERATOR_TRY_ADDRESS, AddressTrial.of(trial), signal));
}

/** A datacenter that can be dialed is told each further address, so it need not try this one. */
async function askDatacenter(deps: AskingDeps, { dialer, address }: Question, signal: AbortSignal) {
  const query = { Datacenter: deps.datacenter, TargetDatacenter: dialer.name, Token: deps.token() };
  const { State } = await deps.rpc.call(
    FEDERATION_STATE_GET,
    FederationStateQuery.of(query),
    signal,
  );
  const isStored = State?.MeshGateways?.some((one) => wanAddress(one) === address);
  return isStored ? STORED : outcomeOf({ IsStored: false, Error: '' });
}

/**
 * Retires the addresses about which an operator has nothing to decide: nobody needs them, no laptop may, and
 * either their port is closed, or all callers are datacenters to which the hub can send its new address.
 */
async function retireUnneeded({ store, raftApply, datacenter, clock, log }: AskingDeps) {
  const view = store.view();
  const hasOnlyDatacenters =
    listDialers(view, datacenter).every(({ kind }) => kind === 'datacenter') &&
    placesIn(view, datacenter, []).length === 0;
  for (const move of listMoves(view).filter(({ error }) => hasOnlyDatacenters || error !== '')) {
    const followers = listFollowers(view, datacenter, move, clock.now());
    if (followers.some(({ NeedsFormer, State }) => NeedsFormer || State === 'unasked')) continue;
    await writeRecord(raftApply, retirementRow(move), {});
    log.info('retired a former address that nobody needs', { address: move.address });
  }
}

/** A gateway no longer registers a retired address after its next start, which makes the row useless. */
async function forgetRetirements({ store, raftApply }: AskingDeps): Promise<void> {
  const view = store.view();
  const { prefix, at } = ROWS.retiredAddresses;
  const registered = listRegisteredMoves(view).map((move) => retirementRow(move).name);
  for (const { Key } of systemMetadataEntries(view).result) {
    if (!Key.startsWith(prefix) || registered.includes(Key)) continue;
    await writeRecord(raftApply, at(Key.slice(prefix.length)), null);
  }
}
