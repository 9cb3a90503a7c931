/** Every method that `src/rpc/methods` describes, so that a test covers a new one by itself. */

import { readdirSync } from 'node:fs';
import type { RpcMethod } from '../../../src/rpc/method.ts';

export type AnyMethod = RpcMethod<unknown, unknown>;

const DIRECTORY = new URL('../../../src/rpc/methods/', import.meta.url);

/** By name. Of the forms of one method, it has the first, in which no stamp is added. */
export async function allMethods(): Promise<ReadonlyMap<string, AnyMethod>> {
  const files = readdirSync(DIRECTORY).filter((file) => file !== 'copied.ts');
  const modules = await Promise.all(files.map((file) => import(new URL(file, DIRECTORY).pathname)));
  const methods = modules
    .flatMap((module) => Object.values<Partial<AnyMethod>>(module))
    .filter((one): one is AnyMethod => one.request !== undefined && one.effect !== undefined);
  return new Map(methods.reverse().map((one) => [one.name, one]));
}
