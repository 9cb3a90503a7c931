/**
 * A service as an agent's configuration defines it. It never occurs in catalog data, where its
 * field is nil. It has a codec so that one from another program is decoded and encoded unchanged.
 */

import { any, type TypeOf } from '../../wire/msgpack/schema.ts';
import { FREE_FORM, limited } from '../limits/limits.ts';

/** A value of unknown shape: nothing here reads its content. */
export const ServiceDefinition = limited(any, FREE_FORM);
export type ServiceDefinition = TypeOf<typeof ServiceDefinition>;
