/**
 * Finds what a piece of code changes. A change is an assignment, a call such as `add` or `push` on a
 * collection, or the use of a method that makes such a change in its own object.
 */

import * as ts from 'typescript/ast';
import { type Code, enclosing, isFunction, nameOf, nodesIn, OUTSIDE, unitOf } from './code.ts';

const CHANGES_COLLECTION = /^(add|clear|delete|pop|push|set|shift|splice|unshift)$/;

export interface Write {
  /** The expression whose value is changed. */
  readonly target: ts.Node;
  /** Set if a method makes the change. */
  readonly method: Method | undefined;
}

/** A method that changes its own object. */
export interface Method {
  /** Its class, or the function that returns the object and holds its variables. */
  readonly maker: ts.Node;
  /** The expressions in the method that name what it changes. */
  readonly state: ReadonlySet<ts.Node>;
}

/** The steps of `a.b[c].d`, from `a` or `this` outwards. */
export function chainOf(node: ts.Node): readonly ts.Node[] {
  if (ts.isPropertyAccessExpression(node)) return [...chainOf(node.expression), node];
  const isTransparent =
    ts.isElementAccessExpression(node) ||
    ts.isParenthesizedExpression(node) ||
    ts.isNonNullExpression(node) ||
    ts.isAsExpression(node);
  return isTransparent ? chainOf(node.expression) : [node];
}

/** Whether a variable or field gets a value that was made for it, and not handed in. */
export function isMadeInPlace(declaration: ts.Node): boolean {
  const isHolder = ts.isVariableDeclaration(declaration) || ts.isPropertyDeclaration(declaration);
  if (!isHolder) return false;
  const assigned = (node: ts.Node): ts.Node[] =>
    ts.isBinaryExpression(node) && nameOf(node.left) === nameOf(declaration) ? [node.right] : [];
  const owner = ts.isPropertyDeclaration(declaration) ? nodesIn(declaration.parent) : [];
  const values = declaration.initializer ? [declaration.initializer] : owner.flatMap(assigned);
  return values.some(
    (value) =>
      ts.isNewExpression(value) ||
      ts.isObjectLiteralExpression(value) ||
      ts.isArrayLiteralExpression(value),
  );
}

function assignedBy(node: ts.Node): readonly ts.Node[] {
  const { FirstAssignment, LastAssignment, PlusPlusToken, MinusMinusToken } = ts.SyntaxKind;
  if (ts.isDeleteExpression(node)) return [node.expression];
  if (ts.isPrefixUnaryExpression(node) || ts.isPostfixUnaryExpression(node)) {
    return [PlusPlusToken, MinusMinusToken].includes(node.operator) ? [node.operand] : [];
  }
  if (ts.isCallExpression(node) && nameOf(node) === 'assign') {
    return node.expression.getText() === 'Object.assign' ? [...node.arguments].slice(0, 1) : [];
  }
  if (!ts.isBinaryExpression(node)) return [];
  const { kind } = node.operatorToken;
  if (kind < FirstAssignment || kind > LastAssignment) return [];
  const left = node.left as ts.Node;
  if (ts.isArrayLiteralExpression(left)) return [...left.elements];
  if (!ts.isObjectLiteralExpression(left)) return [left];
  return nodesIn(left).filter(ts.isIdentifier);
}

function returnedBy(maker: ts.Node): ts.Node | undefined {
  const last = ts.isFunctionDeclaration(maker)
    ? [...(maker.body?.statements ?? [])].at(-1)
    : undefined;
  return last && ts.isReturnStatement(last) ? last.expression : undefined;
}

export class Writes {
  readonly #code: Code;
  readonly #methods = new Map<ts.Node, Method | undefined>();
  /** By the member of an interface: the code that implements it. */
  readonly #implementations = new Map<ts.Node, ts.Node>();

  constructor(code: Code) {
    this.#code = code;
    for (const file of code.files) {
      for (const statement of file.statements) this.#noteImplementations(statement);
    }
  }

  in(root: ts.Node): readonly Write[] {
    const nodes = nodesIn(root);
    const members = nodes.filter(ts.isPropertyAccessExpression);
    this.#code.prepare(members.map(({ name }) => name));
    const assigned = nodes.flatMap(assignedBy).map((target) => ({ target, method: undefined }));
    const called = members.flatMap((member): Write[] => {
      const target = member.expression;
      const declaration = this.#code.declarationOf(member);
      if (declaration === undefined) {
        const isChange =
          CHANGES_COLLECTION.test(nameOf(member)) && ts.isCallExpression(member.parent);
        return isChange ? [{ target, method: undefined }] : [];
      }
      const method = this.#methodOf(declaration);
      return method === undefined ? [] : [{ target, method }];
    });
    const calls = nodes
      .filter(ts.isCallExpression)
      .map(({ expression }) => expression)
      .filter(ts.isIdentifier);
    this.#code.prepare(calls);
    const closures = calls.flatMap((target): Write[] => {
      const variable = this.#code.declarationOf(target);
      const method =
        variable && ts.isVariableDeclaration(variable) && this.closureOf(variable.initializer);
      return method ? [{ target, method }] : [];
    });
    return [...assigned, ...called, ...closures];
  }

  /** Set if `made` is a call whose result is a function that changes variables of its maker. */
  closureOf(made: ts.Node | undefined): Method | undefined {
    const maker =
      made && ts.isCallExpression(made) ? this.#code.declarationOf(made.expression) : undefined;
    const returned = maker && returnedBy(maker);
    return returned && isFunction(returned) ? this.#methodOf(returned) : undefined;
  }

  /** Whether one of the methods of a class changes its object. */
  isStateful(declaration: ts.Node): boolean {
    if (!ts.isClassDeclaration(declaration)) return false;
    return [...declaration.members].some((member) => this.#methodOf(member) !== undefined);
  }

  /** Whether the write stays within the object whose method makes it. */
  isToOwnObject({ target, method }: Write): boolean {
    const [root, field] = chainOf(target);
    if (root?.kind !== ts.SyntaxKind.ThisKeyword) return false;
    if (field === undefined || (method === undefined && field === target)) return true;
    const declaration = this.#code.declarationOf(field);
    return declaration !== undefined && isMadeInPlace(declaration);
  }

  /** The variable that a write changes, if it is declared outside `scope`. */
  capturedBy(scope: ts.Node, { target, method }: Write): ts.Node | undefined {
    const [root] = chainOf(target);
    const variable = root && ts.isIdentifier(root) ? this.#code.declarationOf(root) : undefined;
    if (variable === undefined || enclosing(variable, (outer) => outer === scope)) return undefined;
    return (method === undefined &&
      root === target &&
      !ts.isPropertyAccessExpression(target.parent)) ||
      isMadeInPlace(variable)
      ? variable
      : undefined;
  }

  #methodOf(declaration: ts.Node): Method | undefined {
    if (!this.#methods.has(declaration)) {
      // A method that calls itself adds nothing by that call.
      this.#methods.set(declaration, undefined);
      this.#methods.set(
        declaration,
        this.#examine(this.#implementations.get(declaration) ?? declaration),
      );
    }
    return this.#methods.get(declaration);
  }

  #examine(member: ts.Node): Method | undefined {
    const { initializer: value } = member as { readonly initializer?: ts.Node };
    const isMethod =
      (isFunction(member) &&
        !ts.isConstructorDeclaration(member) &&
        !ts.isGetAccessorDeclaration(member)) ||
      (value !== undefined && isFunction(value));
    if (ts.isShorthandPropertyAssignment(member)) {
      const named = this.#code.declarationOf(member.name);
      return named && this.#methodOf(named);
    }
    const isOfClass = ts.isClassDeclaration(member.parent);
    const maker = isOfClass ? member.parent : unitOf(member);
    if (!isMethod || maker === member) return undefined;
    const own = this.in(member).filter((write) => {
      if (isOfClass) return this.isToOwnObject(write);
      const variable = this.capturedBy(member, write);
      return variable !== undefined && unitOf(variable) === maker;
    });
    const state = new Set(own.flatMap(({ target, method }) => [...(method?.state ?? [target])]));
    return state.size === 0 ? undefined : { maker, state };
  }

  /** A class names its interfaces, and a function that returns an object names that as its type. */
  #noteImplementations(statement: ts.Node): void {
    const link = (type: ts.Node, members: readonly ts.Node[]): void => {
      const declared = this.#code.declarationOfType(type);
      if (declared === undefined || !ts.isInterfaceDeclaration(declared)) return;
      if (this.#code.pathOf(declared).startsWith(OUTSIDE)) return;
      for (const signature of declared.members) {
        const member = members.find((one) => nameOf(one) === nameOf(signature));
        if (member !== undefined) this.#implementations.set(signature, member);
      }
    };
    if (ts.isClassDeclaration(statement)) {
      const types = [...(statement.heritageClauses ?? [])].flatMap((clause) => [...clause.types]);
      for (const type of types) link(type, [...statement.members]);
    }
    if (!ts.isFunctionDeclaration(statement) || statement.type === undefined) return;
    const returned = returnedBy(statement);
    if (returned === undefined || !ts.isObjectLiteralExpression(returned)) return;
    if ([...returned.properties].some(isFunction) || returned.getText().includes('=>'))
      link(statement.type, [...returned.properties]);
  }
}
