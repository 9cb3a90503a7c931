/** The shape of the row that the servers keep for each login by OpenID Connect. */

import * as z from 'zod/mini';
import { TEXTS } from './row.ts';

/** What the leader needs to ask the provider about a session again. */
export const StoredGrant = z.object({
  AccessorID: z.string(),
  Issuer: z.string(),
  ClientID: z.string(),
  Flow: z.enum(['browser', 'device']),
  Subject: z.string(),
  RefreshToken: z.string(),
  /** What the claims gave at the login, such as `role:admins`. The session ends if one no longer follows. */
  Held: TEXTS,
  /** The mapped claims that the provider has left out ever since the login. */
  Empty: TEXTS,
  /** When the provider last vouched for the person. */
  ConfirmedAtMs: z.number(),
});
export type StoredGrant = z.output<typeof StoredGrant>;
