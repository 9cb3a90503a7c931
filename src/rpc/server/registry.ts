/** The methods that a server offers, by their names on the wire. */

import type { ServedMethod } from '../method.ts';
import type { FormMaker } from '../reply-forms.ts';

export type MethodLookup =
  | { readonly found: true; readonly served: ServedMethod }
  | { readonly found: false; readonly error: string };

export class RpcRegistry {
  readonly #methods = new Map<string, ServedMethod>();
  readonly #services = new Set<string>();
  /** By the names of method and form. */
  readonly #forms = new Map<string, Map<string, FormMaker>>();
  readonly #wrap: (served: ServedMethod) => ServedMethod;

  /** `wrap` is applied to every method that is added. */
  constructor(methods: readonly ServedMethod[] = [], wrap = (served: ServedMethod) => served) {
    this.#wrap = wrap;
    for (const method of methods) this.add(method);
  }

  /** Throws when the name is taken or is not `Service.Method`. */
  add(served: ServedMethod): void {
    const { name } = served.method;
    const dot = name.lastIndexOf('.');
    if (dot < 1) throw new Error(`not a method name: ${name}`);
    if (this.#methods.has(name)) throw new Error(`method served twice: ${name}`);
    this.#methods.set(name, this.#wrap(served));
    this.#services.add(name.slice(0, dot));
  }

  /** Offers the replies of a method in another form. Throws when its name is taken. */
  addForm(method: string, form: string, make: FormMaker): void {
    const forms = this.#forms.getOrInsert(method, new Map());
    if (forms.has(form)) throw new Error(`form served twice: ${form} of ${method}`);
    forms.set(form, make);
  }

  findForm(method: string, form: string): FormMaker | undefined {
    return form === '' ? undefined : this.#forms.get(method)?.get(form);
  }

  /** The methods that an untrusted site may call. */
  forSites(): readonly ServedMethod[] {
    return [...this.#methods.values()].filter(({ method }) => method.forSites === true);
  }

  /** Finds a method. If there is none, returns the error text of Go's net/rpc. */
  lookup(name: string): MethodLookup {
    const served = this.#methods.get(name);
    if (served !== undefined) return { found: true, served };
    const dot = name.lastIndexOf('.');
    if (dot < 0) return { found: false, error: `rpc: service/method request ill-formed: ${name}` };
    const missing = this.#services.has(name.slice(0, dot)) ? 'method' : 'service';
    return { found: false, error: `rpc: can't find ${missing} ${name}` };
  }
}
