/**
 * The operator's rules for the history: prefixes of keys that are not recorded, and values that are
 * erased. Each is a row of system metadata, so it reaches every server, also one that was away and
 * gets a snapshot. A restore keeps the rows, because it does not replace the files of the history.
 */

import { createHash } from 'node:crypto';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import { ABSENT } from '../../model/absence.ts';
import type { Version } from '../../model/history/change.ts';
import type { RuleRequest } from '../../model/history/undo.ts';
import { RpcError } from '../../rpc/errors.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRow } from '../../state/store/read/checked-record.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';

/** Each write of a key is compared with all rules. */
const EXCLUSIONS_MAX = 64;
/** Beyond this, the oldest erasure is forgotten. The servers that were running have carried it out. */
const RULES_MAX = 256;
const NAME_LENGTH_MAX = 2_048;
const INTENTIONS_ENTRY = /^service-intentions\/(.+)/i;

export type Rule = Readonly<RecordOf<typeof ROWS.historyRules>>;

/** A rule that cannot be read must not allow more: it then excludes and erases all keys. */
const STRICTEST: Rule = {
  kind: 'key',
  name: '',
  isPrefix: true,
  through: Number.MAX_SAFE_INTEGER,
  excluded: 'now',
};

export function rulesIn(reader: StoreReader): readonly Rule[] {
  return reader.scan(systemMetadataTable, ROWS.historyRules.prefix).map((row) => {
    try {
      return checkedRow(row, ROWS.historyRules);
    } catch {
      return STRICTEST;
    }
  });
}

function isAbout(rule: Rule, kind: string, name: string): boolean {
  if (kind === 'intention') {
    // The values of an entry of intentions are recorded as `SOURCE -> DESTINATION`.
    const [, destination] = INTENTIONS_ENTRY.exec(rule.kind === 'config' ? rule.name : '') ?? [];
    return (
      destination !== undefined && name.toLowerCase().endsWith(` -> ${destination.toLowerCase()}`)
    );
  }
  if (rule.kind !== (kind === 'lock' ? 'key' : kind)) return false;
  if (kind === 'config') return name.toLowerCase() === rule.name.toLowerCase();
  return rule.isPrefix ? name.startsWith(rule.name) : name === rule.name;
}

export function isExcluded(rules: readonly Rule[], key: string): boolean {
  for (const rule of rules) if (rule.excluded === 'now' && key.startsWith(rule.name)) return true;
  return false;
}

/** The versions of the object up to this index are erased; -1 if none is. */
export function erasedThrough(rules: readonly Rule[], kind: string, name: string): number {
  let through = -1;
  for (const rule of rules) {
    if (rule.through > through && isAbout(rule, kind, name)) through = rule.through;
  }
  return through;
}

export function unlessErased(version: Version | null, through: number): Version | null {
  if (version === null || version.Index > through || version.Withheld !== '') return version;
  return { ...version, Bytes: null, Withheld: 'erased' };
}

/** Differs whenever the files must be searched for values to erase. Empty without rules. */
export function digestOf(rules: readonly Rule[]): string {
  return rules.length === 0 ? '' : hashOf(JSON.stringify(rules));
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

/** Exclusions have rows of their own, so that an erasure of the same prefix does not replace them. */
function rowOf({ kind, name, isPrefix, excluded }: Rule) {
  return ROWS.historyRules.at(
    hashOf(JSON.stringify([kind, name, isPrefix, excluded !== undefined])),
  );
}

interface Present {
  readonly reader: StoreReader;
  readonly index: number;
  readonly nowMs: number;
}

/** Throws an `RpcError` if the request is not valid. */
export async function writeRule(
  raftApply: WriteCommand,
  { reader, index, nowMs }: Present,
  { Op, Kind: kind, Name: name, IsPrefix: isPrefix }: RuleRequest,
): Promise<void> {
  const isKnown = kind === 'key' || (kind === 'config' && !isPrefix);
  const isValid = Op === 'erase' ? isKnown : /^(ex|in)clude$/.test(Op) && isKnown && isPrefix;
  if (!isValid) throw new RpcError('invalid rule for the history: unknown operation or kind');
  if (name.length > NAME_LENGTH_MAX) {
    throw new RpcError(
      `invalid rule for the history: a name may have ${NAME_LENGTH_MAX} characters`,
    );
  }
  const rules = rulesIn(reader);
  const exclusions = rules.filter(({ excluded }) => excluded === 'now');
  const current = exclusions.find((rule) => rule.name === name);
  if (Op === 'include' && current === undefined) {
    throw new RpcError(`invalid rule for the history: ${ABSENT.exclusion}`);
  }
  if (Op === 'exclude' && current === undefined && exclusions.length >= EXCLUSIONS_MAX) {
    const limit = `at most ${EXCLUSIONS_MAX} prefixes can be excluded: use shorter ones`;
    throw new RpcError(`invalid rule for the history: ${limit}`);
  }
  const excluded = Op === 'exclude' ? 'now' : nowMs;
  const rule: Rule = { kind, name, isPrefix, through: index, ...(Op !== 'erase' && { excluded }) };
  await writeRecord(raftApply, rowOf(rule), rule);
  const [oldest] = rules
    .filter((one) => one.excluded !== 'now' && rowOf(one).name !== rowOf(rule).name)
    .sort((a, b) => a.through - b.through);
  if (oldest && rules.length >= RULES_MAX) await writeRecord(raftApply, rowOf(oldest), null);
}
