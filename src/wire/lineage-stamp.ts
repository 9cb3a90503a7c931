/**
 * The stamp, with which a datacenter or a site says where it stands in its own history, and the
 * records that its neighbours make of it. `src/federation/lineage/README.md` explains what they are
 * for.
 *
 * The same JSON is in the greetings of spokes, in offers of shared keys, in the labels of backups,
 * and in stored rows. It may come from an untrusted site, so every part has a limit.
 */

import * as z from 'zod/mini';

/** The number of latest epochs that every stamp lists without being asked. */
export const RECENT_EPOCHS = 16;
/** The most points of another place's history that a neighbour keeps. */
export const POINTS_MAX = 16;
export const STAMP_SERVERS_MAX = 16;

const ID = z.string().check(z.maxLength(32));
const INDEX = z.int().check(z.gte(0));
/** A Unix time in milliseconds, up to the year 9999. */
const TIME = z.number().check(z.gte(0), z.lte(253_402_300_799_000));

function listOf<Item extends z.ZodMiniType>(item: Item, max: number) {
  return z.readonly(z.array(item).check(z.maxLength(max)));
}

/** A point in the history of a place. */
export const Point = z.object({
  /** The random ID of a leader's term of office. */
  epoch: ID,
  /** The Raft index of the latest change that matters to users. It stands still in an idle place. */
  changeIndex: INDEX,
  /** The time by the clock of that place. */
  atMs: TIME,
});
export type Point = Readonly<z.infer<typeof Point>>;

export const Stamp = z.object({
  ...Point.shape,
  appliedIndex: INDEX,
  /**
   * Earlier epochs with their last indexes: those that the neighbour has asked about, then the
   * latest.
   */
  earlier: listOf(z.readonly(z.tuple([ID, INDEX])), 1 + POINTS_MAX + RECENT_EPOCHS),
  /** When an operator last chose this history, by a restore or by consent; 0 if never. */
  chosenAtMs: TIME,
  /** The beginnings of the Raft IDs of its servers. */
  servers: listOf(ID, STAMP_SERVERS_MAX),
});
export type Stamp = Readonly<z.infer<typeof Stamp>>;

/** What a neighbour has seen of a place. */
export const SeenHistory = z.object({
  stamp: Stamp,
  /** Points up to that stamp, the oldest first. They tell since when changes are missing. */
  points: listOf(Point, POINTS_MAX),
  /**
   * Present while that place lacks changes that were seen. Nothing is deleted at its word
   * meanwhile.
   */
  gap: z.optional(
    z.object({
      verdict: z.enum(['went-back', 'another']),
      /** The time of the latest point that the place still has; 0 if it has none. */
      sinceMs: TIME,
      /** By the neighbour's clock. */
      noticedAtMs: TIME,
    }),
  ),
});
export type SeenHistory = Readonly<z.infer<typeof SeenHistory>>;

/**
 * The changes that the only server of a spoke has lost, as the gateway that refuses its tunnel
 * reports them to it.
 */
export const HostGap = z.object({
  /** The missing changes were made after the first time, and last seen at the second; 0 if unknown. */
  sinceMs: TIME,
  untilMs: TIME,
  /** The latest choice of an operator that the gateway knows of. Only a later one ends the refusal. */
  chosenAtMs: TIME,
});
export type HostGap = Readonly<z.infer<typeof HostGap>>;
