/**
 * Services and checks from configuration files (`service`, `services`, `check`, `checks`). Each key
 * is checked as the HTTP API checks it, and rejected with Consul's text. Keys match in any letter
 * case, with and without underscores.
 */

import { checkRegistrationInput, serviceFileInput } from '../agent/local/bodies.ts';
import type { ServiceDescription, SidecarDescription } from '../agent/local/described-service.ts';
import { durationViolation, parseGoDuration } from '../base/go/duration.ts';
import { JsonNumber, type JsonValue } from '../base/json/parse.ts';
import type { InputOf } from '../model/json/input.ts';
import type { InputShape } from '../model/json/input-shape.ts';
import { type ConfigIssue, fileIssue, valueIssue } from './issues.ts';
import { isObject, notList, notMap, unconvertible } from './type-words.ts';

export type CheckInFile = InputOf<typeof checkRegistrationInput>;
export type ServiceInFile = ServiceDescription;

export interface DefinitionSource {
  readonly file: string;
  /** One of the four keys. `written` is its spelling in the file. */
  readonly key: string;
  readonly written: string;
  readonly format: 'hcl' | 'json';
}

export interface ReadDefinitions {
  /** Use them only if there are no issues. */
  readonly definitions: readonly (ServiceInFile | CheckInFile)[];
  /** Values of the wrong type. */
  readonly wrong: readonly ConfigIssue[];
  readonly unknown: readonly ConfigIssue[];
  /** Malformed durations. */
  readonly invalid: readonly ConfigIssue[];
}

const KEYS: ReadonlySet<string> = new Set(['service', 'services', 'check', 'checks']);

export function isDefinitionKey(key: string): boolean {
  return KEYS.has(key);
}

/** Collects the definitions of all sources, as `readDefinitions` returned them. */
export function definedIn(settings: ReadonlyMap<string, unknown>): {
  readonly services: readonly ServiceInFile[];
  readonly checks: readonly CheckInFile[];
} {
  const of = (key: string): readonly unknown[] => (settings.get(key) ?? []) as readonly unknown[];
  return {
    services: [...of('services'), ...of('service')] as readonly ServiceInFile[],
    checks: [...of('check'), ...of('checks')] as readonly CheckInFile[],
  };
}

/** Reads the value of one of the keys. Several blocks of the same name are several definitions. */
export function readDefinitions(source: DefinitionSource, value: unknown): ReadDefinitions {
  const reader = new DefinitionReader(source);
  const definitions = reader.read(value);
  return {
    definitions: reader.isFine() ? definitions : [],
    wrong: inOrder(reader.wrong),
    unknown: inOrder(reader.unknown),
    invalid: reader.invalid,
  };
}

function inOrder(issues: readonly ConfigIssue[]): readonly ConfigIssue[] {
  return [...issues].sort((a, b) => (a.text < b.text ? -1 : 1));
}

class DefinitionReader {
  readonly wrong: ConfigIssue[] = [];
  readonly unknown: ConfigIssue[] = [];
  readonly invalid: ConfigIssue[] = [];
  readonly #source: DefinitionSource;

  constructor(source: DefinitionSource) {
    this.#source = source;
  }

  isFine(): boolean {
    return this.wrong.length + this.unknown.length + this.invalid.length === 0;
  }

  read(value: unknown): readonly (ServiceInFile | CheckInFile)[] {
    const { key, written } = this.#source;
    const single = key === 'service' || key === 'check';
    if (value === null) return [];
    const all = single && !Array.isArray(value) ? [value] : this.#listOf(value);
    if (all === null) {
      this.#refuse(written, notList(written, value));
      return [];
    }
    return all.flatMap((one, place) => {
      if (one === null) return [];
      return [this.#definition(one, all.length === 1 && single ? written : `${written}[${place}]`)];
    });
  }

  #definition(value: unknown, path: string): ServiceInFile | CheckInFile {
    const service = this.#source.key.startsWith('service');
    const input = service ? serviceFileInput : checkRegistrationInput;
    const checked = this.#checked(input.shape ?? { kind: 'any' }, value, path, '');
    if (!this.isFine()) return checkRegistrationInput.zero();
    return service
      ? describedInFile(serviceFileInput.read(checked, path))
      : checkRegistrationInput.read(checked, path);
  }

  /** Converts the value to the form of an API request. `id` is the ID of the enclosing check. */
  #checked(shape: InputShape, value: unknown, path: string, id: string): JsonValue {
    if (value === null) return null;
    // HCL writes a block as a list of one.
    const one = Array.isArray(value) && value.length === 1 ? value[0] : value;
    switch (shape.kind) {
      case 'text':
        return typeof one === 'string' ? one : this.#mismatch('string', one, path);
      case 'duration':
        return this.#duration(one, path, id);
      case 'truth':
        return typeof one === 'boolean' ? one : this.#mismatch('bool', one, path);
      case 'whole':
        if (typeof one !== 'number') return this.#mismatch('int', one, path);
        return new JsonNumber(String(Math.trunc(one)));
      case 'fraction':
        if (typeof one !== 'number') return this.#mismatch('float64', one, path);
        return new JsonNumber(String(one));
      case 'any':
        return opaqueJson(value);
      case 'list':
        return (
          this.#listOf(value)?.map((item, at) =>
            this.#checked(shape.item, item, `${path}[${at}]`, id),
          ) ?? this.#refuse(path, notList(path, value))
        );
      case 'map':
        if (!isObject(one)) return this.#refuse(path, notMap(path, one));
        return new Map(
          Object.entries(one).map(([name, item]) => [
            name,
            this.#checked(shape.item, item, `${path}[${name}]`, id),
          ]),
        );
      case 'object':
        return isObject(one)
          ? this.#object(shape, one, path)
          : this.#refuse(path, notMap(path, one));
    }
  }

  /** In HCL, a single block is a list too. */
  #listOf(value: unknown): readonly unknown[] | null {
    if (Array.isArray(value)) return value;
    return this.#source.format === 'hcl' && isObject(value) ? [value] : null;
  }

  #object(
    shape: Extract<InputShape, { readonly kind: 'object' }>,
    value: Readonly<Record<string, unknown>>,
    path: string,
  ): JsonValue {
    const ownId = Object.entries(value).find(([name]) => name.toLowerCase() === 'id')?.[1];
    const id = typeof ownId === 'string' ? ownId : '';
    const checked = new Map<string, JsonValue>();
    for (const [name, item] of Object.entries(value)) {
      const field = shape.fieldOf(name);
      if (field === 'later' && isEmpty(item)) continue;
      if (field === undefined || field === 'later') {
        const text = `invalid config key ${path}.${name}`;
        this.unknown.push(fileIssue('key.unknown', this.#source.file, text, `${path}.${name}`));
      } else {
        checked.set(name, this.#checked(field, item, `${path}.${name.toLowerCase()}`, id));
      }
    }
    return checked;
  }

  #duration(value: unknown, path: string, id: string): JsonValue {
    if (typeof value !== 'string') return this.#mismatch('string', value, path);
    if (value === '' || parseGoDuration(value) !== null) return value === '' ? null : value;
    const name = `check[${id}]${path.slice(path.lastIndexOf('.'))}`;
    const text = `${name}: invalid duration: ${JSON.stringify(value)}: ${durationViolation(value)}`;
    this.invalid.push(valueIssue('duration.invalid', path, text));
    return null;
  }

  #mismatch(wanted: string, value: unknown, path: string): null {
    const number = this.#source.format === 'json' ? 'float64' : 'int';
    return this.#refuse(path, unconvertible(path, wanted, value, number));
  }

  #refuse(path: string, text: string): null {
    this.wrong.push(fileIssue('type.wrong', this.#source.file, text, path));
    return null;
  }
}

type FileService = InputOf<typeof serviceFileInput>;
type FileSidecar = NonNullable<NonNullable<FileService['Connect']>['SidecarService']>;

/** Appends the single `Check` to the list of `Checks`. */
function withChecks(service: FileSidecar): SidecarDescription {
  const all = [...(service.Checks ?? []), ...(service.Check === null ? [] : [service.Check])];
  const Checks = all.map(({ ID, ServiceID: _service, Token: _token, ...check }) => ({
    ...check,
    CheckID: ID,
  }));
  return { ...service, Check: null, Checks };
}

function describedInFile(service: FileService): ServiceDescription {
  const { Native, SidecarService } = service.Connect ?? { Native: false, SidecarService: null };
  const sidecar = SidecarService === null ? null : withChecks(SidecarService);
  return { ...withChecks(service), Connect: { Native, SidecarService: sidecar } };
}

/**
 * Converts a value of unknown shape. HCL writes a block as a list of one element: such lists are
 * replaced by their element, at every level.
 */
function opaqueJson(value: unknown): JsonValue {
  return Array.isArray(value) && value.length === 1
    ? json(value[0], 'unwrap')
    : json(value, 'keep');
}

function json(value: unknown, lists: 'unwrap' | 'keep'): JsonValue {
  if (typeof value === 'number') return new JsonNumber(String(value));
  if (Array.isArray(value)) return value.map((item) => json(item, lists));
  if (!isObject(value)) return value as string | boolean | null;
  const item = (one: unknown): JsonValue =>
    json(lists === 'unwrap' && Array.isArray(one) && one.length === 1 ? one[0] : one, lists);
  return new Map(Object.entries(value).map(([name, one]) => [name, item(one)]));
}

function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0;
  return value === null || value === '' || value === 0 || value === false;
}
