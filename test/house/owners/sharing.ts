/**
 * Finds mutable values that more than one actor changes. For each actor, it follows all functions
 * and methods that its binding refers to, and collects their writes to what the actor has not made
 * itself. The RPC endpoints and the HTTP handlers count as one writer each.
 *
 * Objects are told apart by their class, not by their identity. Calls through a function that was
 * handed in are not followed; the file that has made that function counts as the writer instead.
 */

import * as ts from 'typescript/ast';
import {
  type Code,
  enclosing,
  isFunction,
  nameOf,
  nodesIn,
  OUTSIDE,
  unitOf,
  unitsOf,
} from './code.ts';
import { chainOf, isMadeInPlace, type Write, Writes } from './writes.ts';

const MAKES_ACTOR = /^(provide|fromCallback|fromPromise|everyBeat|periodicDuty)$/;
const WIRING = 'actors/assembly/';
const GROUPS = {
  'src/server/endpoints/': 'RPC endpoints',
  'src/api/http/handlers/': 'HTTP handlers',
};
/** A promise without a value, or a list of callbacks without arguments, can only be waited for. */
const MAKES_WAIT = /Promise<(void|unknown)>|\(\(\) => void\)\[\]/;
const SAYS_NOTHING = /^(Promise<)?(void|boolean)>?( \| undefined)?$/;
/** Weak collections only attach data to objects of the caller; the others are overwritten by each use. */
const SCRATCH = /^(WeakMap|WeakSet|WeakMemo|Memo|RegExp|Buffer|\w+\d+Array)\b/;

export interface Shared {
  /** The class, the variable or the function that makes the object. */
  readonly name: string;
  /** For each writer, one place where it writes. */
  readonly writers: readonly string[];
}

interface Writer {
  readonly name: string;
  /** The code that it runs. */
  readonly code: ReadonlySet<ts.Node>;
  /** Set for a chart that another actor starts, usually many times. */
  parent?: Writer;
}

/** A mutable value, with the declaration of what makes it; a property is known only by its name. */
type Value = ts.Node | string;

export class Sharing {
  readonly #code: Code;
  readonly #writes: Writes;
  readonly #references = new Map<ts.Node, readonly ts.Node[]>();
  readonly #changes = new Map<ts.Node, readonly (readonly [Value, Write])[]>();
  /** The names of all units; no other name needs to be resolved. */
  readonly #names: ReadonlySet<string>;
  readonly #actors: ReadonlySet<ts.Node>;
  readonly #writers: readonly Writer[];
  /** What the wiring makes is handed to actors, even if they make others of the kind themselves. */
  readonly #wired: ReadonlySet<ts.Node | undefined>;
  /** The names of the plain objects and collections that the wiring makes and hands out. */
  readonly #handedOut: ReadonlySet<string>;

  constructor(code: Code, writes = new Writes(code)) {
    this.#code = code;
    this.#writes = writes;
    const units = code.files.flatMap(unitsOf);
    const within = (folder: string) => units.filter((unit) => code.pathOf(unit).startsWith(folder));
    const wiring = within(WIRING);
    const logic = within('actors/').filter(
      (unit) => !wiring.includes(unit) && nodesIn(unit).some(makesActor),
    );
    this.#names = new Set(
      units.flatMap((unit) => [nameOf(unit), nameOf(unit.parent), ...variablesOf(unit)]),
    );
    // Logic without a chart of its own is a part of the actor that refers to it.
    const parts = new Set(
      logic.flatMap((unit) => this.#referencesOf(unit).filter((next) => next !== unit)),
    );
    this.#actors = new Set(logic.filter((unit) => hasChart(unit) || !parts.has(unit)));
    const made = wiring.flatMap(nodesIn).filter(ts.isNewExpression);
    this.#wired = new Set(made.map(({ expression }) => code.declarationOf(expression)));
    this.#handedOut = new Set(
      wiring
        .flatMap(nodesIn)
        .filter((node) => isPlainValue(code, node))
        .map(nameOf),
    );
    const callbacks = wiring.flatMap((unit) =>
      nodesIn(unit).filter((node) => node !== unit && isFunction(node)),
    );
    this.#writers = [
      ...this.#byFile([...this.#actors, ...callbacks]),
      ...Object.entries(GROUPS).map(([folder, name]) => ({
        name,
        code: this.#reach(within(folder)),
      })),
    ];
  }

  /** Values that several writers change. */
  values(): readonly Shared[] {
    return this.#shared((value, write) => this.#isCommand(write) && !this.#isCache(value));
  }

  /** Values through which one writer waits for another. */
  locks(): readonly Shared[] {
    const waits = new Map<ts.Node, boolean>();
    const makesWait = (state: ts.Node): boolean => {
      if (!waits.has(state)) waits.set(state, MAKES_WAIT.test(this.#code.typeOf(state)));
      return waits.get(state) === true;
    };
    return this.#shared((_, { target, method }) =>
      [...(method?.state ?? [target])].some(makesWait),
    );
  }

  /** A method whose result is used answers a question, and what it changes is its own business. */
  #isCommand({ target, method }: Write): boolean {
    const call = ts.isCallExpression(target.parent) ? target.parent : target.parent.parent;
    if (method === undefined || !ts.isCallExpression(call)) return true;
    const use = ts.isAwaitExpression(call.parent) ? call.parent.parent : call.parent;
    return ts.isExpressionStatement(use) || SAYS_NOTHING.test(this.#code.typeOf(call));
  }

  /** A variable of a file is a cache or a buffer if each function that reads it also writes it. */
  #isCache(value: Value): boolean {
    if (typeof value === 'string' || !ts.isVariableDeclaration(value)) return false;
    const own = unitOf(value);
    if (SCRATCH.test(this.#code.typeOf(value))) return true;
    if (own.getText().startsWith('export ')) return false;
    return unitsOf(value.getSourceFile())
      .filter((unit) => unit !== own && this.#referencesOf(unit).includes(own))
      .every((unit) => this.#changesIn(unit).some(([changed]) => changed === value));
  }

  #shared(counts: (value: Value, write: Write) => boolean): readonly Shared[] {
    const found = new Map<Value, Map<Writer, Write>>();
    const ignored = new Set<Write>();
    for (const writer of this.#writers) {
      for (const [value, write] of [...writer.code].flatMap((node) => this.#changesIn(node))) {
        if (ignored.has(write) || found.get(value)?.has(writer) || this.#makes(writer, value))
          continue;
        if (!counts(value, write)) ignored.add(write);
        else found.set(value, (found.get(value) ?? new Map()).set(writer, write));
      }
    }
    const isMany = ({ parent }: Writer, value: Value) => parent && !this.#makes(parent, value);
    return [...found]
      .filter(([value, by]) => by.size > 1 || [...by.keys()].some((one) => isMany(one, value)))
      .map(([value, by]) => ({
        name: typeof value === 'string' ? `.${value}` : nameOf(value),
        writers: [...by].map(([{ name }, { target }]) => `${name}: ${this.#placeOf(target)}`),
      }));
  }

  #placeOf(target: ts.Node): string {
    return `${target.parent.getText().split('\n')[0]} in ${this.#code.pathOf(target)}`;
  }

  #makes(writer: Writer, value: Value): boolean {
    return typeof value !== 'string' && !this.#wired.has(value) && writer.code.has(value);
  }

  #changesIn(unit: ts.Node): readonly (readonly [Value, Write])[] {
    if (ts.isClassDeclaration(unit) || this.#code.pathOf(unit).startsWith(OUTSIDE)) return [];
    const changes =
      this.#changes.get(unit) ??
      this.#writes.in(unit).flatMap((write) => {
        const value = this.#valueOf(write);
        return value === undefined ? [] : [[value, write] as const];
      });
    this.#changes.set(unit, changes);
    return changes;
  }

  /** `undefined` if the write changes only what its own function or object has made. */
  #valueOf(write: Write): Value | undefined {
    if (this.#writes.isToOwnObject(write)) return undefined;
    const chain = chainOf(write.target);
    const [root = write.target] = chain;
    const variable = ts.isIdentifier(root) ? this.#code.declarationOf(root) : undefined;
    if (variable !== undefined && ts.isVariableDeclaration(variable)) {
      if (!enclosing(variable, isFunction)) return variable;
      if (isMadeInPlace(variable) || this.#writes.closureOf(variable.initializer)) return undefined;
    }
    if (write.method !== undefined) {
      return this.#code.pathOf(write.method.maker).startsWith(OUTSIDE)
        ? undefined
        : write.method.maker;
    }
    const isRebound = root === write.target && !ts.isPropertyAccessExpression(root.parent);
    if (isRebound) return undefined;
    const field = chain.length > 1 ? this.#code.declarationOf(chain.at(-1) ?? root) : undefined;
    if (
      field !== undefined &&
      ts.isClassDeclaration(field.parent) &&
      isMadeInPlace(field) === ts.isPropertyAccessExpression(write.target.parent)
    )
      return field.parent;
    if (chain.length === 1 && !(variable && ts.isBindingElement(variable))) return undefined;
    if (ts.isCallExpression(root) || (variable && ts.isVariableDeclaration(variable)))
      return undefined;
    return chain.map(nameOf).find((name) => this.#handedOut.has(name));
  }

  #byFile(roots: readonly ts.Node[]): readonly Writer[] {
    const names = new Set(roots.map((root) => this.#code.pathOf(root)));
    const writers = new Map<string, Writer>();
    for (const name of names) {
      writers.set(name, {
        name,
        code: this.#reach(roots.filter((root) => this.#code.pathOf(root) === name)),
      });
    }
    for (const parent of writers.values()) {
      if (parent.name.startsWith(WIRING)) continue;
      for (const unit of [...parent.code].flatMap((node) => this.#referencesOf(node))) {
        const child = this.#actors.has(unit) ? writers.get(this.#code.pathOf(unit)) : undefined;
        if (child && child !== parent && hasChart(unit)) child.parent = parent;
      }
    }
    return [...writers.values()];
  }

  /** All units that these refer to, directly or not, without entering other actors or the wiring. */
  #reach(roots: readonly ts.Node[]): ReadonlySet<ts.Node> {
    const reached = new Set(roots);
    for (const unit of reached) {
      for (const next of this.#referencesOf(unit)) {
        const isOther = this.#actors.has(next) || this.#code.pathOf(next).startsWith(WIRING);
        if (!isOther) reached.add(next);
      }
    }
    return reached;
  }

  #referencesOf(unit: ts.Node): readonly ts.Node[] {
    if (ts.isClassDeclaration(unit)) return [...unit.members];
    const known = this.#references.get(unit);
    if (known !== undefined) return known;
    const names = this.#code.pathOf(unit).startsWith(OUTSIDE)
      ? []
      : nodesIn(unit).filter(
          (node) =>
            (ts.isIdentifier(node) || ts.isPrivateIdentifier(node)) && this.#names.has(node.text),
        );
    this.#code.prepare(names);
    const references = names.flatMap((name) => {
      const declaration = this.#code.declarationOf(name);
      if (declaration === undefined) return [];
      // Whoever makes an object may run all its methods.
      if (ts.isClassDeclaration(declaration))
        return ts.isNewExpression(name.parent) ? [declaration] : [];
      const next = unitOf(declaration);
      const isWhole = next === declaration || declaration.parent.parent === next;
      return isWhole &&
        !ts.isInterfaceDeclaration(next) &&
        (next === declaration || ts.isVariableStatement(next))
        ? [next]
        : [];
    });
    this.#references.set(unit, [...new Set(references)]);
    return references;
  }
}

function makesActor(node: ts.Node): boolean {
  return ts.isCallExpression(node) && MAKES_ACTOR.test(nameOf(node));
}

/** Whether the node is a property whose value is a new object literal, array or collection. */
function isPlainValue(code: Code, node: ts.Node): boolean {
  const isShort = ts.isShorthandPropertyAssignment(node);
  if (!isShort && !ts.isPropertyAssignment(node)) return false;
  const given = isShort ? node.name : node.initializer;
  const variable = ts.isIdentifier(given) ? code.declarationOf(given) : undefined;
  const value = variable && ts.isVariableDeclaration(variable) ? variable.initializer : given;
  if (value === undefined) return false;
  const isCollection = ts.isNewExpression(value) && /^(Map|Set)$/.test(nameOf(value));
  return isCollection || ts.isObjectLiteralExpression(value) || ts.isArrayLiteralExpression(value);
}

function hasChart(unit: ts.Node): boolean {
  return nodesIn(unit).some((node) => ts.isCallExpression(node) && nameOf(node) === 'provide');
}

function variablesOf(unit: ts.Node): readonly string[] {
  return ts.isVariableStatement(unit) ? [...unit.declarationList.declarations].map(nameOf) : [];
}
