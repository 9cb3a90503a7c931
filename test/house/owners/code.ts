/**
 * The source of actors and of `src` as syntax trees, with TypeScript's own answer to the question
 * which declaration a name refers to. The rules about owners are built on it.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import * as ts from 'typescript/ast';
import { API, type Checker, type Symbol as Name, SymbolFlags } from 'typescript/sync';

/** Clock, network, disk, log and metrics are there to be used by all, and no rule looks into them. */
export const OUTSIDE = 'src/world/';

const OPTIONS = {
  target: 'es2023',
  lib: ['es2023'],
  module: 'esnext',
  moduleResolution: 'bundler',
  types: [],
  allowImportingTsExtensions: true,
  noEmit: true,
  strict: true,
};

export class Code {
  readonly files: readonly ts.SourceFile[];
  readonly #root: string;
  readonly #checker: Checker;
  readonly #declarations = new Map<Name, ts.Node | undefined>();
  readonly #names = new Map<ts.Node, Name | undefined>();

  private constructor(root: string, files: readonly ts.SourceFile[], checker: Checker) {
    this.#root = root;
    this.files = files;
    this.#checker = checker;
  }

  /** Loads `actors/` of the repository at `root` with all that it imports, for the time of `use`. */
  static read<Result>(root: string, use: (code: Code) => Result): Result {
    const folder = mkdtempSync(join(tmpdir(), 'mobius-house-'));
    const config = join(folder, 'tsconfig.json');
    const include = [join(root, 'actors')];
    writeFileSync(config, JSON.stringify({ compilerOptions: OPTIONS, include }));
    const api = new API({ cwd: root });
    try {
      const [project] = api.createSnapshot({ openProjects: [config] }).getProjects();
      if (project === undefined) throw new Error(`TypeScript has not loaded ${root}`);
      const files = project.program
        .getSourceFileNames()
        .filter((name) => isOurs(root, name))
        .flatMap((name) => project.program.getSourceFile(name) ?? []);
      return use(new Code(root, files, project.checker));
    } finally {
      api.close();
      rmSync(folder, { recursive: true });
    }
  }

  /** The path of the node's file, from the root. */
  pathOf(node: ts.Node): string {
    return relative(this.#root, node.getSourceFile().fileName);
  }

  /** Resolves many names with one question, which is much faster than one by one. */
  prepare(names: readonly ts.Node[]): void {
    const unknown = names.filter((name) => !this.#names.has(name));
    if (unknown.length === 0) return;
    const found = this.#checker.getSymbolAtLocation(unknown);
    for (const [at, name] of unknown.entries()) this.#names.set(name, found[at]);
  }

  /** Follows imports. `undefined` for what Node, a package or a chart declares. */
  declarationOf(node: ts.Node): ts.Node | undefined {
    const name = ts.isPropertyAccessExpression(node) ? node.name : node;
    if (ts.isShorthandPropertyAssignment(name.parent)) {
      return this.#declared(this.#checker.getShorthandAssignmentValueSymbol(name.parent));
    }
    this.prepare([name]);
    return this.#declared(this.#names.get(name));
  }

  /** The class, interface or type that declares the object which `node` evaluates to. */
  declarationOfType(node: ts.Node): ts.Node | undefined {
    return this.#declared(this.#checker.getTypeAtLocation(node)?.getSymbol());
  }

  typeOf(node: ts.Node): string {
    const type = this.#checker.getTypeAtLocation(node);
    return type === undefined ? '' : this.#checker.typeToString(type);
  }

  propertiesOf(node: ts.Node): readonly string[] {
    const type = this.#checker.getTypeAtLocation(node);
    return type === undefined
      ? []
      : this.#checker.getPropertiesOfType(type).map(({ name }) => name);
  }

  #declared(name: Name | undefined): ts.Node | undefined {
    if (name === undefined) return undefined;
    if (!this.#declarations.has(name)) {
      const target = name.flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(name) : name;
      const handle = target.valueDeclaration ?? target.declarations[0];
      const isSource = handle !== undefined && isOurs(this.#root, handle.path);
      this.#declarations.set(name, isSource ? handle.resolve() : undefined);
    }
    return this.#declarations.get(name);
  }
}

/** Without case, because TypeScript gives some paths in lower case where the disk ignores it. */
function isOurs(root: string, path: string): boolean {
  return /^(src|actors)\/.*\.ts$/.test(relative(root.toLowerCase(), path.toLowerCase()));
}

const NODES = new WeakMap<ts.Node, readonly ts.Node[]>();

/** The node and all code within it. Types, which do nothing, are left out. */
export function nodesIn(root: ts.Node): readonly ts.Node[] {
  const known = NODES.get(root);
  if (known !== undefined) return known;
  const nodes: ts.Node[] = [];
  NODES.set(root, nodes);
  const visit = (node: ts.Node): void => {
    const isType = ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node);
    if (isType || ts.isTypeNode(node) || ts.isImportDeclaration(node)) return;
    nodes.push(node);
    node.forEachChild(visit);
  };
  visit(root);
  return nodes;
}

export function enclosing(node: ts.Node, test: (outer: ts.Node) => boolean): ts.Node | undefined {
  let outer: ts.Node | undefined = node.parent;
  while (outer !== undefined && !test(outer)) outer = outer.parent;
  return outer;
}

export function isFunction(node: ts.Node): boolean {
  return (
    ts.isArrowFunction(node) ||
    ts.isFunctionDeclaration(node) ||
    ts.isFunctionExpression(node) ||
    ts.isMethodDeclaration(node) ||
    ts.isGetAccessorDeclaration(node) ||
    ts.isSetAccessorDeclaration(node) ||
    ts.isConstructorDeclaration(node)
  );
}

/** The name that a declaration gives, or that a call or `a.b` ends in; empty if there is none. */
export function nameOf(node: ts.Node): string {
  if (ts.isCallExpression(node) || ts.isNewExpression(node)) return nameOf(node.expression);
  if (ts.isIdentifier(node) || ts.isPrivateIdentifier(node)) return node.text;
  const { name } = node as { readonly name?: ts.Node };
  return name === undefined ? '' : nameOf(name);
}

/** The unit that contains the node. A unit is a statement at the top of a file, or a class's member. */
export function unitOf(node: ts.Node): ts.Node {
  const isUnit = ({ parent }: ts.Node): boolean =>
    parent !== undefined && (ts.isSourceFile(parent) || ts.isClassDeclaration(parent));
  return isUnit(node) ? node : (enclosing(node, isUnit) ?? node);
}

export function unitsOf(file: ts.SourceFile): readonly ts.Node[] {
  return [...file.statements].flatMap((one): ts.Node[] =>
    ts.isClassDeclaration(one) ? [...one.members] : [one],
  );
}
