/**
 * What the table of problems (`table.ts`) declares about each kind. A problem is its kind and its
 * fields. Its sentence and its remedy are derived from these, and nothing is decided by them.
 */

import type { CommandFlags } from '../../base/shell/command.ts';
import type { Remedy } from '../../base/shell/remedy.ts';
import type { Decisions, Replacement } from './decisions.ts';

/** The steps of the path from one datacenter to another, in their order. */
export const HOPS = [
  'settings',
  'certificate',
  'address',
  'resolve',
  'tcp',
  'gateway',
  'route',
  'tls',
  'call',
  'large-packet',
  'gossip',
  'leader',
  'agreement',
  'token',
  'copy',
] as const;

export type Hop = (typeof HOPS)[number];

export type Severity = 'critical' | 'warning' | 'unknown';

/**
 * The types of fields. Those of the first two lines tell a problem from others of its kind.
 *
 * - `name`: of a datacenter, site, peer, store or address
 * - `node`, `service`: a name that not every token may read
 * - `text`: a detail, such as an error, that may change while the problem lasts
 * - `count`, `flag`: 0 and false unless they are given
 *
 * A plural is a list, and a question mark lets the finder leave the field out. A list of words
 * chooses between several sentences; its first word applies unless another is given.
 */
export type FieldType =
  | `${'name' | 'node' | 'service' | 'text'}${'' | 's'}${'' | '?'}`
  | 'count'
  | 'flag'
  | readonly string[];

export type FieldTypes = Readonly<Record<string, FieldType>>;

type ValueOf<Type> = Type extends readonly (infer Word)[]
  ? Word
  : Type extends 'flag'
    ? boolean
    : Type extends 'count'
      ? number
      : Type extends `${string}s${'' | '?'}`
        ? readonly string[]
        : string;

export type Values<F> = { readonly [Name in keyof F]: ValueOf<F[Name]> };

type Optional = `${string}?` | 'count' | 'flag' | readonly string[];

/** The fields as the finder of a problem gives them. */
export type Given<F> = {
  readonly [Name in keyof F as F[Name] extends Optional ? never : Name]: ValueOf<F[Name]>;
} & {
  readonly [Name in keyof F as F[Name] extends Optional ? Name : never]?:
    | ValueOf<F[Name]>
    | undefined;
};

/** The fields of one problem as they are sent: each is a list of texts, and an empty one is left out. */
export type Fields = Readonly<Record<string, readonly string[]>>;

/** What a kind of problem does. Other kinds name these as their causes, and reports sort by them. */
export type Trait =
  /** It is about nodes, services, calls or peers, and says nothing of the links of a federation. */
  | 'of-workloads'
  /** It is on the path between datacenters, or in the servers at its ends. */
  | 'of-path'
  /** It describes how a datacenter was set up, and may be so on purpose. */
  | 'standing'
  /** It is what an operator has ordered. It explains other problems, and `status` does not list it. */
  | 'ordered'
  /** An operator has taken a node or an instance out of use for a while. */
  | 'in-maintenance'
  /** Only a trial of a link finds it before a call runs into it. */
  | 'latent'
  | 'breaks-links'
  /** On a server or the host of a gateway, it makes links degraded. */
  | 'weakens-links'
  /** While it is critical, calls through gateways fail. */
  | 'breaks-calls'
  /** The datacenter in `datacenter` does not answer. */
  | 'offline'
  | 'cut-off'
  | 'leaderless'
  /** The node in `node` does not do its work. */
  | 'node-out'
  /** The node in `node` is known to run, whatever gossip says. */
  | 'node-runs'
  /** A server or a gateway does not do its work. */
  | 'spare-used'
  /** The services in `service` or `services` lack an instance. */
  | 'service-out'
  /** A declared call of `service` cannot get through. */
  | 'call-blocked'
  /** What agents have reported is incomplete. */
  | 'reports-dropped'
  | 'unwritable'
  /** The site or peer in `peer` is not connected. */
  | 'unlinked'
  /** It says why a site has no link to its hub. */
  | 'dial-failed';

/** A problem, as far as the rules for consequences look at it. */
export interface Candidate {
  readonly kind: string;
  readonly health: string;
  /** The datacenter, site or peer in whose row it is shown. */
  readonly site: string;
  readonly fields: Fields;
  /** Whether a server or a gateway runs on its node. */
  readonly isOfServer?: boolean;
}

/** A problem is a consequence of each one that has the trait `of`, and for which `when` holds. */
export interface Consequence {
  readonly of: Trait;
  when(problem: Candidate, cause: Candidate): boolean;
}

/** The parts from which the remedies for a datacenter of `mobius start` are made. */
export interface StartRemedies {
  readonly datacenter: string;
  /** `host:port` that the problem is about, if any. */
  readonly address: string | undefined;
  /** The other end of the link, if the problem is one of a link. */
  readonly peer: string | undefined;
  readonly onlyDialsOut: boolean;
  /** Restarts the server that runs the gateway, with these further flags. */
  restart(flags: CommandFlags): Remedy;
  /** Publishes another address of the gateway, or says why a spoke has none. */
  publish(address?: string): Remedy;
  startGateway(): Remedy;
  addGateway(): Remedy;
  /** Adds a gateway, or waits for the one that is starting. */
  firstGateway(): Remedy;
  restorePolicies(of: 'gateway' | 'replication'): Remedy;
}

interface Declared {
  /** When it is reported, for the list in the manual. */
  readonly means: string;
  /** Its gravity in `mobius status`. `varies`: the finder rates it by what still works. */
  readonly health: Severity | 'varies';
  /** The first step of a path that fails. Without one, no step does yet. */
  readonly hop?: Hop;
  readonly traits?: readonly Trait[];
  /** The field that names the node or service that it is about. */
  readonly subject?: 'node' | 'service';
  /** For a warning about one event: the fields that end its key, so that accepting it hides no later one. */
  readonly event?: readonly string[];
  readonly follows: readonly Consequence[];
  /** The key of the same trouble in an older format, under another kind. Its acceptance still holds. */
  formerKey?(problem: Pick<Candidate, 'fields'>): string;
  /** Replaces `remedy`, which is for hosts that were set up by hand, in a datacenter of `start`. */
  underStart?(start: StartRemedies): Remedy;
}

export interface Declaration<F extends FieldTypes> extends Declared {
  readonly fields: F;
  /** For what several datacenters report: the fields that they fill with the same names, in any order. */
  readonly mutual?: readonly NoInfer<keyof F & string>[];
  /** What is wrong, in whole sentences. */
  cause(fields: Values<F>): string;
  remedy(fields: Values<F>): Remedy;
}

/**
 * How the decisions of an operator change a problem: it gets further fields, by which its remedy
 * differs, or another kind takes its place.
 */
type Heeds<Given> =
  'nothing' | ((fields: Given, decided: Decisions) => Partial<Given> | Replacement | undefined);

/** Decisions are about nodes, services and places. A kind with such a field must say what it heeds. */
type Heeding<F> = keyof F & ('node' | 'service' | 'peer' | 'place') extends never
  ? unknown
  : { readonly heeds: Heeds<Values<F>> };

type AnyValues = Readonly<Record<string, string | number | boolean | readonly string[]>>;

/** A declaration of any kind. */
export interface AnyDeclaration extends Declared {
  readonly fields: FieldTypes;
  readonly mutual?: readonly string[];
  readonly heeds?: 'nothing' | ((fields: never, decided: Decisions) => object | undefined);
  cause(fields: AnyValues): string;
  remedy(fields: AnyValues): Remedy;
}

export function problem<const F extends FieldTypes>(
  declaration: Declaration<F> & NoInfer<Heeding<F>>,
): Declaration<F> {
  return declaration;
}

/** The only value of a field; '' if it has none. */
export function fieldOf({ fields }: Pick<Candidate, 'fields'>, name: string): string {
  return fields[name]?.[0] ?? '';
}

export function inSamePlace(problem: Candidate, cause: Candidate): boolean {
  return problem.site === cause.site;
}

export function onSameNode(problem: Candidate, cause: Candidate): boolean {
  const node = fieldOf(problem, 'node');
  return inSamePlace(problem, cause) && node !== '' && node === fieldOf(cause, 'node');
}

/** The consequence of an offline datacenter that one of these fields names. */
export function afterOffline(...names: readonly string[]): Consequence {
  return {
    of: 'offline',
    when: (problem, { site }) => names.some((name) => fieldOf(problem, name) === site),
  };
}
