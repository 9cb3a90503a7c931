/** The shapes of the stored rows about shared keys and the history. `table.ts` declares the rows. */

import * as z from 'zod/mini';
import { TEXTS } from './row.ts';

const ShareAddition = z.object({ to: TEXTS, epoch: z.string(), index: z.number() });

export const StoredShares = z.object({
  shares: z.readonly(
    z.array(
      z.object({
        prefix: z.string(),
        to: TEXTS,
        overwrite: TEXTS,
        mayEmpty: z.boolean(),
        additions: z.exactOptional(z.readonly(z.array(ShareAddition))),
      }),
    ),
  ),
});

export const StoredSource = z.object({
  source: z.string(),
  claims: z.readonly(z.array(z.object({ prefix: z.string(), isSettled: z.boolean() }))),
});

export const HistoryRule = z.object({
  kind: z.string(),
  name: z.string(),
  isPrefix: z.boolean(),
  /** The versions that were written up to this index are erased. */
  through: z.number(),
  /** `now`: changes are not recorded. A number: they were not, until this time. */
  excluded: z.optional(z.union([z.literal('now'), z.number()])),
});
