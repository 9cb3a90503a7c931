/** Computes an agent's addresses: expands templates, applies defaults, reads the interfaces. */

import ipaddr from 'ipaddr.js';
import { isWithin, networkOf } from '../world/address-template/ip.ts';
import {
  expandTemplate,
  type HostInterface,
  isPrivate,
  isPublic,
} from '../world/address-template.ts';
import { buildIssue, type ConfigIssue, valueIssue, warning } from './issues.ts';
import type { KeyOf } from './keys.ts';
import { defaultOf, type Settings } from './settings.ts';

const ANY = ['0.0.0.0', '::'];

/**
 * The ranges that Consul also treats as private: loopback, link-local, protocol assignments and
 * documentation. They are used only if the host has no ordinary private address.
 */
const ODD_PRIVATE = ['127.0.0.0/8', '169.254.0.0/16', '192.0.0.0/24', '192.0.2.0/24'];

/** Reads address settings and adds invalid ones to `issues`. */
export class AddressReader {
  readonly #settings: Settings;
  readonly #interfaces: readonly HostInterface[];
  readonly #issues: ConfigIssue[];

  constructor(settings: Settings, interfaces: readonly HostInterface[], issues: ConfigIssue[]) {
    this.#settings = settings;
    this.#interfaces = interfaces;
    this.#issues = issues;
  }

  /** IP addresses; those of listeners may also be `unix://path`. */
  read() {
    const bind = this.#bind();
    const advertiseLan = this.#advertised(bind);
    const wan =
      this.#ip('advertise_addr_wan') ??
      this.#ip(`advertise_addr_wan_${family(advertiseLan)}`) ??
      advertiseLan;
    for (const [name, address] of [
      ['Advertise', advertiseLan],
      ['Advertise WAN', wan],
    ] as const) {
      if (isAny(address)) {
        const text = `${name} address cannot be 0.0.0.0, :: or [::]`;
        this.#issues.push(buildIssue('advertise.any', text));
      }
    }
    const client: readonly string[] = this.#several('client_addr') ?? [defaultOf('client_addr')];
    if (client.some((address) => address.startsWith('unix://'))) {
      const text = 'client_addr cannot be a unix socket';
      this.#issues.push(valueIssue('client.unix', 'client_addr', text));
    }
    return {
      bind,
      serfLan: this.#ip('serf_lan') ?? bind,
      serfWan: this.#ip('serf_wan') ?? bind,
      advertiseLan,
      advertiseWan: wan,
      client,
      dns: this.#several('addresses.dns') ?? client,
      http: this.#several('addresses.http') ?? client,
      https: this.#several('addresses.https') ?? client,
      grpc: this.#several('addresses.grpc') ?? client,
      grpcTls: this.#several('addresses.grpc_tls') ?? client,
    } as const;
  }

  /**
   * A list whose entries may be templates. The result of a template is split at whitespace; other
   * entries are kept unchanged.
   */
  list(key: KeyOf<readonly string[]>): readonly string[] {
    return this.#settings.get(key).flatMap((entry) => {
      const expanded = this.#expand(key, entry);
      if (expanded === undefined) return [];
      return expanded === entry ? [entry] : expanded.split(/\s+/).filter((part) => part !== '');
    });
  }

  #bind(): string {
    const given = this.#settings.get('bind_addr');
    const expanded = this.#expand('bind_addr', given);
    if (expanded === undefined) return '0.0.0.0';
    const parts = expanded.split(/\s+/).filter((part) => part !== '');
    const problem = (id: string, text: string): string => {
      this.#issues.push(buildIssue(`bind.${id}`, text, 'bind_addr'));
      return '0.0.0.0';
    };
    if (parts.some((part) => part.startsWith('unix://'))) {
      return problem('unix', 'bind_addr cannot be a unix socket');
    }
    if (parts.length > 1) {
      return problem(
        'several',
        "bind_addr cannot contain multiple addresses. Use 'addresses.{dns,http,https}' instead.",
      );
    }
    const address = addressOf(parts[0] ?? '');
    return address ?? problem('empty', 'bind_addr cannot be empty');
  }

  /**
   * The address advertised to other nodes: the configured one, else the bound one, else the host's
   * only suitable one.
   */
  #advertised(bind: string): string {
    const given = this.#ip('advertise_addr');
    if (given !== undefined) return given;
    const family = bind === '::' ? 'ipv6' : 'ipv4';
    const special = this.#ip(`advertise_addr_${family}`);
    if (special !== undefined) return special;
    if (!isAny(bind)) return bind;
    const found = this.#reachable(family);
    if (found.length === 1) return found[0] as string;
    const kind = family === 'ipv4' ? 'private IPv4' : 'public IPv6';
    const text =
      found.length === 0
        ? `No ${kind} address found`
        : `Multiple ${kind} addresses found. Please configure one with 'bind' and/or 'advertise'.`;
    this.#issues.push(buildIssue('advertise.none', text, 'advertise_addr'));
    return '127.0.0.1';
  }

  /** The host's addresses that other nodes can reach; loopback only if there are no others. */
  #reachable(wanted: 'ipv4' | 'ipv6'): readonly string[] {
    const connected = this.#interfaces.filter((item) => !item.noCarrier);
    const outward = connected.filter((item) => !item.internal);
    const addresses = (outward.length > 0 ? outward : connected)
      .map((item) => item.address)
      .filter((address) => family(address) === wanted);
    if (wanted === 'ipv6') return addresses.filter(isPublic);
    const ordinary = addresses.filter(isPrivate);
    return ordinary.length > 0 ? ordinary : addresses.filter(isOddPrivate);
  }

  #ip(key: KeyOf<string>): string | undefined {
    const given = this.#settings.get(key);
    if (given === '') return undefined;
    const expanded = this.#expand(key, given);
    if (expanded === undefined) return undefined;
    const parts = expanded.split(/\s+/).filter((part) => part !== '');
    // A template with an empty result counts as not set.
    if (parts.length === 0) return undefined;
    const address = parts.length === 1 ? addressOf(parts[0] as string) : undefined;
    if (address !== undefined) return address;
    const text =
      parts.length > 1
        ? `${key}: multiple addresses found: ${parts.join(' ')}`
        : `${key}: invalid ip address: ${expanded}`;
    this.#issues.push(valueIssue('address.invalid', key, text));
    return undefined;
  }

  #several(key: KeyOf<string>): readonly string[] | undefined {
    const given = this.#settings.get(key);
    if (given === '') return undefined;
    const expanded = this.#expand(key, given);
    if (expanded === undefined) return undefined;
    const parts = expanded.split(/\s+/).filter((part) => part !== '');
    if (parts.length === 0) return undefined;
    return parts.flatMap((part) => {
      if (part.startsWith('unix://')) return [part];
      const address = addressOf(part);
      if (address !== undefined) return [address];
      const text = `${key}: invalid ip address: ${part}`;
      this.#issues.push(valueIssue('address.invalid', key, text));
      return [];
    });
  }

  #expand(key: string, text: string): string | undefined {
    const expansion = expandTemplate(text, this.#interfaces);
    if (expansion.ok) {
      this.#warnOfMissingInterfaces(key, text);
      return expansion.text;
    }
    const problem = `${key}: error parsing ${JSON.stringify(text)}: ${expansion.reason}`;
    this.#issues.push(valueIssue('template.invalid', key, problem));
    return undefined;
  }

  /** A template gives nothing for such an interface, and the agent would start without it. */
  #warnOfMissingInterfaces(key: string, template: string): void {
    for (const [, name] of template.matchAll(/GetInterfaceIPs?\s+["`]([^"`]+)["`]/g)) {
      if (this.#interfaces.some((item) => item.name === name)) continue;
      const text = `${key}: this host has no interface "${name}" that is up and has an address`;
      this.#issues.push(warning('template.interface', text));
    }
  }
}

function addressOf(text: string): string | undefined {
  const bare = text.startsWith('[') && text.endsWith(']') ? text.slice(1, -1) : text;
  const usual = ipaddr.IPv4.isValidFourPartDecimal(bare) || ipaddr.IPv6.isValid(bare);
  return usual ? bare : undefined;
}

function family(address: string): 'ipv4' | 'ipv6' {
  return ipaddr.IPv6.isValid(address) ? 'ipv6' : 'ipv4';
}

function isOddPrivate(address: string): boolean {
  return ODD_PRIVATE.some((text) => {
    const network = networkOf(text);
    return network !== undefined && isWithin(address, network);
  });
}

function isAny(address: string): boolean {
  return ANY.includes(address);
}
