/** Filters, sorts and transforms lists of interfaces, as hashicorp/go-sockaddr does. */

import { type HostInterface, printed } from './evaluate.ts';
import {
  addressOfNumber,
  bitsOf,
  isForwardable,
  isWithin,
  maskOf,
  networkOf,
  numberOf,
  rfcNetworks,
} from './ip.ts';
import { TemplateError } from './parse.ts';

type Test = (item: HostInterface) => boolean;

/** The test for `include` and `exclude`: `"network" "10.0.0.0/8|192.168.0.0/16"`. */
export function selector(by: string, wanted: string): Test {
  const words = wanted.toLowerCase().split('|');
  switch (by.toLowerCase()) {
    case 'name': {
      const pattern = expressionOf(wanted);
      return (item) => pattern.test(item.name);
    }
    case 'address': {
      const pattern = expressionOf(wanted);
      return (item) => pattern.test(attribute(item, 'string'));
    }
    case 'network': {
      const networks = words.map((text) => networkOf(text) ?? refuse(`"${text}" is not a network`));
      return (item) => networks.some((network) => isWithin(item.address, network));
    }
    case 'type':
      return (item) =>
        words.includes('ip') || words.includes(attribute(item, 'type').toLowerCase());
    case 'size':
      return (item) => prefixOf(item) === Number(wanted);
    case 'port':
      return () => expressionOf(wanted).test('0');
    case 'flag':
    case 'flags': {
      const tests = words.map((flag) => FLAGS[flag] ?? refuse(`Unknown interface flag: "${flag}"`));
      return (item) => tests.every((test) => test(item));
    }
    case 'rfc':
    case 'rfcs': {
      const networks = words.flatMap((rfc) => rfcNetworks(rfc) ?? refuse(`unsupported RFC ${rfc}`));
      return (item) => networks.some((network) => isWithin(item.address, network));
    }
    default:
      return refuse(`invalid include selector "${by}"`);
  }
}

/** The host lists only interfaces that are up. */
const FLAGS: Readonly<Record<string, Test>> = {
  up: () => true,
  down: () => false,
  loopback: (item) => item.internal,
  broadcast: (item) => !item.internal,
  multicast: (item) => !item.internal,
  'point-to-point': () => false,
  forwardable: (item) => isForwardable(item.address),
  'global unicast': (item) => !item.internal && !isLinkLocal(item),
  'link-local unicast': isLinkLocal,
};

function isLinkLocal({ address }: HostInterface): boolean {
  return ['169.254.0.0/16', 'fe80::/10'].some((text) => {
    const network = networkOf(text);
    return network !== undefined && isWithin(address, network);
  });
}

type Order = (a: HostInterface, b: HostInterface) => number;

const ORDERS: Readonly<Record<string, Order>> = {
  address: (a, b) => bitsOf(a.address) - bitsOf(b.address) || compare(number(a), number(b)),
  name: (a, b) => compare(a.name, b.name),
  size: (a, b) => prefixOf(a) - prefixOf(b),
  type: (a, b) => bitsOf(a.address) - bitsOf(b.address),
  private: (a, b) => Number(isReserved(b)) - Number(isReserved(a)),
  // The default route is unknown; loopback interfaces never have it.
  default: (a, b) => Number(a.internal) - Number(b.internal),
  port: () => 0,
};

/** Sorts by `"default,-type,size"`: a later criterion decides only between equals. */
export function sorted(items: readonly HostInterface[], by: string): readonly HostInterface[] {
  const orders = by.split(',').map((clause): Order => {
    const word = clause.trim().toLowerCase();
    const order = ORDERS[word.replace(/^[+-]/, '')] ?? refuse(`unknown sort type: "${clause}"`);
    return word.startsWith('-') ? (a, b) => order(b, a) : order;
  });
  return [...items].sort((a, b) => {
    for (const order of orders) {
      const decision = order(a, b);
      if (decision !== 0) return decision;
    }
    return 0;
  });
}

/** Returns an attribute of an interface as text. */
export function attribute(item: HostInterface, name: string): string {
  const { address } = item;
  const bits = bitsOf(address);
  const length = prefixOf(item);
  const mask = maskOf(length, bits);
  const network = number(item) & mask;
  const last = network + ((1n << BigInt(bits - length)) - 1n);
  const written = (value: bigint): string => addressOfNumber(value, bits);
  switch (name.toLowerCase()) {
    case 'name':
      return item.name;
    case 'address':
    case 'host':
      return address;
    case 'string':
      return length === bits ? address : `${address}/${length}`;
    case 'type':
      return bits === 32 ? 'IPv4' : 'IPv6';
    case 'port':
      return '0';
    case 'mask_bits':
      return String(length);
    case 'netmask':
      return written(mask);
    case 'network':
      return written(network);
    case 'broadcast':
      return written(last);
    case 'first_usable':
      return written(bits - length > 1 ? network + 1n : network);
    case 'last_usable':
      return written(bits - length > 1 && bits === 32 ? last - 1n : last);
    case 'size':
      return String(1n << BigInt(bits - length));
    default:
      return refuse(`unsupported attribute name "${name}"`);
  }
}

/** `math "network" "+1"`: replaces the address with a computed one. */
export function calculated(item: HostInterface, operation: string, value: string): HostInterface {
  const bits = bitsOf(item.address);
  const length = prefixOf(item);
  const by = (): bigint => {
    if (/^[+-]\d+$/.test(value)) return BigInt(value.replace(/^\+/, ''));
    return refuse(`sign (+/-) is required for operation "${operation}"`);
  };
  switch (operation.toLowerCase()) {
    case 'address':
      return { ...item, address: addressOfNumber(number(item) + by(), bits) };
    case 'network': {
      // -1 is the last address of the network: values wrap around within it.
      const size = 1n << BigInt(bits - length);
      const host = ((by() % size) + size) % size;
      const network = number(item) & maskOf(length, bits);
      return { ...item, address: addressOfNumber(network + host, bits) };
    }
    case 'mask': {
      const wanted = Number(value);
      if (!/^\d+$/.test(value) || wanted > bits) {
        return refuse(`parameter for operation "mask" must be between 0 and ${bits}`);
      }
      const address = addressOfNumber(number(item) & maskOf(wanted, bits), bits);
      return { ...item, address, prefixLength: Math.min(wanted, length) };
    }
    default:
      return refuse(`unsupported math operation: "${operation}"`);
  }
}

/** Go's `printf`, limited to strings and integers. */
export function formatted(format: string, values: readonly unknown[]): string {
  let next = 0;
  return format.replace(
    /%(0?)(\d*)([a-z%])/g,
    (verb, zero: string, width: string, kind: string) => {
      if (kind === '%') return '%';
      if (!'svdqx'.includes(kind)) return refuse(`printf: unsupported verb ${verb}`);
      if (next >= values.length) return `%!${kind}(MISSING)`;
      const text = printed(values[next++] as string | number);
      const written = kind === 'q' ? JSON.stringify(text) : kind === 'x' ? hexadecimal(text) : text;
      return written.padStart(Number(width), zero === '0' ? '0' : ' ');
    },
  );
}

function hexadecimal(text: string): string {
  return /^\d+$/.test(text) ? BigInt(text).toString(16) : Buffer.from(text).toString('hex');
}

function prefixOf(item: HostInterface): number {
  return item.prefixLength ?? bitsOf(item.address);
}

function number(item: HostInterface): bigint {
  return numberOf(item.address);
}

function isReserved(item: HostInterface): boolean {
  return (rfcNetworks('6890') ?? []).some((network) => isWithin(item.address, network));
}

function compare<T extends string | bigint>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function expressionOf(text: string): RegExp {
  try {
    // Short input: the names and addresses of interfaces. The operator wrote the pattern.
    return new RegExp(text);
  } catch {
    return refuse(`"${text}" is not a regular expression`);
  }
}

function refuse(reason: string): never {
  throw new TemplateError(reason);
}
