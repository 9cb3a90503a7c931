/**
 * What a declaration of a stored row must say. A stored row is a row of Consul's system metadata, in
 * which a server keeps something for itself. `table.ts` has all declarations.
 */

import * as z from 'zod/mini';

export const TEXT = z.string();

/** The shape of a list of texts, which most records have. */
export const TEXTS = z.readonly(z.array(z.string()));

/** How the features that handle all rows treat this one. */
export interface Fate {
  /** Whether it is left out of a snapshot that another datacenter saves. */
  readonly isSecret: boolean;
  /** Whether a change makes a backup within a minute, because an older one would do harm. */
  readonly triggersBackup: boolean;
  /**
   * Which version holds after `snapshot restore`. In a datacenter that `mobius start` has not set up,
   * `present` and `present-or-own` are treated as `snapshot`. On an old image, the present rows first
   * take the snapshot's later changes, in `lineage/catch-up.ts`.
   *
   * - `snapshot`: the snapshot's, as with users' data
   * - `present`: the present one; a row that only the snapshot has stays away
   * - `present-or-own`: the present one, or else that of a snapshot with the same authority for agents
   * - `present-or-any`: the present one, or else the snapshot's
   * - `compared`: the restore compares the two records, in `members/restoring.ts` or `shares/restoring.ts`
   */
  readonly onSnapshotRestore:
    | 'snapshot'
    | 'present'
    | 'present-or-own'
    | 'present-or-any'
    | 'compared';
  /** The first kind of `start -restore` that forgets the row. The later kinds forget it too. */
  readonly forgottenOn: Renewal | 'never';
}

/**
 * The kinds of `start -restore`, by how much they replace. Each replaces the servers. With an invitation
 * a datacenter also gets a new authority, and an untrusted site new secrets of every kind.
 */
export const RENEWALS = ['new-servers', 'new-authority', 'new-site'] as const;
export type Renewal = (typeof RENEWALS)[number];

declare const DECLARED: unique symbol;

/** Only `table.ts` makes values of this type, so a row that is not declared there does not compile. */
export interface Declared extends Fate {
  readonly [DECLARED]: true;
}

/** One row with a record in JSON. */
export interface Row<Shape> extends Declared {
  readonly name: string;
  readonly shape: z.ZodMiniType<Shape>;
}

/** Rows of one shape, whose names are a prefix and an ID. */
export interface Rows<Shape> extends Declared {
  readonly prefix: string;
  readonly shape: z.ZodMiniType<Shape>;
  at(id: string): Row<Shape>;
}

/** One row with a plain text, as Consul's are. */
export interface TextRow extends Declared {
  readonly name: string;
  readonly shape: 'text';
}

/** A row that the leader writes again with each backup, so that damage is an error only until then. */
export interface Rewritten {
  readonly isRewritten: true;
}

export type RecordOf<Declaration extends { readonly shape: z.ZodMiniType }> = z.output<
  Declaration['shape']
>;
