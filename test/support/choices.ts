/** Random choices of tests. */

import type { SeededRandom } from '../../src/world/simulated/random.ts';

export function pick<T>(random: SeededRandom, list: readonly T[]): T {
  return list[random.uint32() % list.length] as T;
}

/** Most of the list, in its order. */
export function some<T>(random: SeededRandom, list: readonly T[]): readonly T[] {
  return list.filter(() => random.chance(0.7));
}
