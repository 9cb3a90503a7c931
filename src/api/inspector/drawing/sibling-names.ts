/**
 * Tells apart the actors that have one parent and one name, such as the connections of a pool, or checks whose
 * IDs a recording hides. Links name an actor, so without this they would all open the first.
 */

interface Sibling {
  readonly parent: unknown;
  readonly name: string;
}

const placeOf = ({ parent, name }: Sibling): string => `${parent}/${name}`;

export class SiblingNames<Id> {
  readonly #living = new Map<Id, Sibling>();
  readonly #taken = new Set<string>();

  /** `wanted`, or `wanted (2)` and so on if a living sibling has that. An actor keeps its name until it ends. */
  give(id: Id, parent: Id | null | undefined, wanted: string): string {
    const known = this.#living.get(id);
    if (known !== undefined) return known.name;
    let sibling = { parent, name: wanted };
    for (let number = 2; this.#taken.has(placeOf(sibling)); number += 1) {
      sibling = { parent, name: `${wanted} (${number})` };
    }
    this.#living.set(id, sibling);
    this.#taken.add(placeOf(sibling));
    return sibling.name;
  }

  release(id: Id): void {
    const sibling = this.#living.get(id);
    if (sibling !== undefined) this.#taken.delete(placeOf(sibling));
    this.#living.delete(id);
  }

  /** Releases the names of all other actors. */
  keepOnly(ids: readonly Id[]): void {
    const kept = new Set(ids);
    for (const id of this.#living.keys()) if (!kept.has(id)) this.release(id);
  }
}
