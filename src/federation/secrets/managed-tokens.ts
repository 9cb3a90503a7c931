/**
 * The tokens that `start` manages. They are known by their descriptions. During a rotation two have
 * the same one, and the mark at the beginning of the accessor ID tells the new from the old.
 */

import type { ACLToken } from '../../model/acl.ts';
import { randomUuid } from '../../model/uuid.ts';
import { aclTokensTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Random } from '../../world/world.ts';
import { datacenterOfToken } from '../joining/access.ts';
import { type Facts, factsIn, factsOf, type TokensFact } from './facts.ts';

/** That of `acl.tokens.initial_management`, from which the first one is made. */
export const MANAGEMENT_DESCRIPTION = 'Master Token';
const MARK_CHARACTERS = 8;

export function isManaged(token: Pick<ACLToken, 'Description'>): boolean {
  return token.Description === MANAGEMENT_DESCRIPTION || datacenterOfToken(token) !== undefined;
}

export function createMark(random: Random): string {
  // IDs that begin with zeros are reserved.
  return `a${randomUuid(random).slice(1, MARK_CHARACTERS)}`;
}

/** For a new token with this description; '' if any ID will do. */
export function markedAccessor(facts: Facts, Description: string, random: Random): string {
  const mark = factFor(facts, Description)?.mark;
  return mark === undefined ? '' : mark + randomUuid(random).slice(mark.length);
}

/** Whether a rotation has asked to replace the token. It takes no record of single tokens. */
export function isSuperseded(facts: Facts, { Description, AccessorID }: ACLToken): boolean {
  if (!isManaged({ Description })) return false;
  return !AccessorID.startsWith(factFor(facts, Description)?.mark ?? '');
}

function factFor(facts: Facts, Description: string): TokensFact | undefined {
  if (Description === MANAGEMENT_DESCRIPTION) return facts.management;
  return factsOf(facts, datacenterOfToken({ Description }) ?? '')?.tokens;
}

/** The managed tokens in one view of the store. To make it takes a scan of all tokens. */
export class ManagedTokens {
  readonly #facts: Facts;
  /** By description, the oldest first. */
  readonly #tokens = new Map<string, ACLToken[]>();

  constructor(reader: StoreReader) {
    this.#facts = factsIn(reader);
    const all = reader.scan(aclTokensTable, '').filter(isManaged);
    for (const token of all.sort((a, b) => a.CreateIndex - b.CreateIndex)) {
      this.#tokens.set(token.Description, [...(this.#tokens.get(token.Description) ?? []), token]);
    }
  }

  /** The token to use: the new one if it exists. */
  present(description: string): ACLToken | undefined {
    return this.marked(description) ?? this.#tokens.get(description)?.at(-1);
  }

  /** The newest token that no rotation has asked to replace. */
  marked(description: string): ACLToken | undefined {
    const mark = factFor(this.#facts, description)?.mark ?? '';
    return this.#tokens.get(description)?.findLast(({ AccessorID }) => AccessorID.startsWith(mark));
  }

  /** The tokens that are to be deleted. */
  replaced(): readonly ACLToken[] {
    return [...this.#tokens].flatMap(([description, tokens]) => {
      const fact = factFor(this.#facts, description);
      return fact?.alone
        ? tokens.filter(({ AccessorID }) => !AccessorID.startsWith(fact.mark))
        : [];
    });
  }

  /** Of the present tokens. */
  accessors(): readonly string[] {
    return [...this.#tokens.keys()].flatMap((name) => this.present(name)?.AccessorID ?? []).sort();
  }
}
