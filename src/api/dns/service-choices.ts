/** The possible answers to a question for a service, which follow the changes of its instances. */

import type { CheckServiceNode } from '../../model/catalog.ts';
import { isOutOfService } from '../../model/health-check.ts';
import { type Aggregate, aggregated } from '../../state/store/list-changes.ts';
import { nameKey } from '../../state/store/table.ts';
import { TYPE } from '../../wire/dns/constants.ts';
import type { Steps } from '../../world/turns.ts';
import { namedPort } from './addresses.ts';
import {
  type Choice,
  choiceOf,
  type InstanceQuestion,
  nameToResolve,
  type Resolved,
} from './instance-records.ts';
import type { DnsSettings } from './settings.ts';

const NOTHING_RESOLVED: Resolved = new Map();
/** Estimated sizes of a record, and of the references to an instance. */
const RECORD_BYTES = 512;
const INSTANCE_BYTES = 64;

interface ServiceChoices {
  /** Number of usable instances, also of those without an address of the requested type. */
  readonly usable: number;
  /** Of the instances that have an address. Each has another key. */
  readonly choices: Choice[];
  /** The usable instances that have a name instead, which must be resolved for each answer. */
  readonly named: readonly CheckServiceNode[];
}

export function* serviceChoices(
  instances: Iterable<CheckServiceNode>,
  asked: InstanceQuestion,
): Steps<ServiceChoices> {
  const { settings: maker, ...others } = asked;
  const how = { maker, key: JSON.stringify(others), empty: () => new ChoiceSet(asked) };
  const { usable, choices, named } = yield* aggregated(instances, how);
  return { usable, choices: choices.slice(), named: [...named].sort(byId) };
}

/** No check may be critical; with `only_passing` every check must pass. */
export function isUsable({ Checks }: CheckServiceNode, { onlyPassing }: DnsSettings): boolean {
  return (Checks ?? []).every(
    ({ Status }) => !isOutOfService(Status) && (!onlyPassing || Status === 'passing'),
  );
}

/** The instances whose choices have one key. Their weights may differ: that of `first` counts. */
interface Equals {
  /** Position among the choices. */
  at: number;
  first: CheckServiceNode;
  others?: Set<CheckServiceNode>;
}

class ChoiceSet implements Aggregate<CheckServiceNode> {
  usable = 0;
  bytes = 0;
  readonly choices: Choice[] = [];
  readonly named = new Set<CheckServiceNode>();
  readonly #byKey = new Map<string, Equals>();
  readonly #asked: InstanceQuestion;

  constructor(asked: InstanceQuestion) {
    this.#asked = asked;
  }

  add(instance: CheckServiceNode): void {
    const choice = this.#count(instance, 1);
    if (choice === null) return;
    const equals = this.#byKey.get(choice.key);
    if (equals === undefined) {
      this.#byKey.set(choice.key, { at: this.choices.push(choice) - 1, first: instance });
      return;
    }
    const isFirst = byId(instance, equals.first) < 0;
    equals.others = (equals.others ?? new Set()).add(isFirst ? equals.first : instance);
    if (isFirst) this.#show(equals, instance);
  }

  remove(instance: CheckServiceNode): void {
    const choice = this.#count(instance, -1);
    if (choice === null) return;
    const equals = this.#byKey.get(choice.key) as Equals;
    if (equals.others?.delete(instance)) return;
    const next = this.#nextOf(equals);
    if (next !== undefined) {
      equals.others?.delete(next);
      this.#show(equals, next);
      return;
    }
    this.#byKey.delete(choice.key);
    const last = this.choices.pop() as Choice;
    if (equals.at === this.choices.length) return;
    this.choices[equals.at] = last;
    (this.#byKey.get(last.key) as Equals).at = equals.at;
  }

  /** Thousands of instances may share an address, but only SRV records tell them apart. */
  #nextOf({ others }: Equals): CheckServiceNode | undefined {
    const [next] = this.#asked.type === TYPE.SRV ? [...(others ?? [])].sort(byId) : (others ?? []);
    return next;
  }

  #show(equals: Equals, instance: CheckServiceNode): void {
    equals.first = instance;
    this.choices[equals.at] = choiceOf(instance, this.#asked, NOTHING_RESOLVED) as Choice;
  }

  /** Returns the choice of an instance that has an address. */
  #count(instance: CheckServiceNode, sign: 1 | -1): Choice | null {
    const asked = this.#asked;
    this.bytes += sign * INSTANCE_BYTES;
    if (!isUsable(instance, asked.settings) || !hasPort(instance, asked)) return null;
    this.usable += sign;
    if (nameToResolve(instance, asked) !== null) {
      if (sign > 0) this.named.add(instance);
      else this.named.delete(instance);
      return null;
    }
    const choice = choiceOf(instance, asked, NOTHING_RESOLVED);
    const records = choice === null ? 0 : choice.answers.length + choice.additionals.length;
    this.bytes += sign * records * RECORD_BYTES;
    return choice;
  }
}

/** Only SRV records have a port. */
function hasPort({ Service }: CheckServiceNode, { port, type }: InstanceQuestion): boolean {
  if (port === undefined || type !== TYPE.SRV) return true;
  return Service !== null && namedPort(Service, port) !== undefined;
}

/** The order in which the catalog lists the instances of one node. */
function byId(one: CheckServiceNode, other: CheckServiceNode): number {
  const [first, second] = [nameKey(one.Service?.ID ?? ''), nameKey(other.Service?.ID ?? '')];
  return first === second ? 0 : first < second ? -1 : 1;
}
