/** Reads the certificates that a plan names, and reports why a file cannot be used. */

import { fileErrorText } from '../base/errors/file.ts';
import { afterSentence, blank, programCommand } from '../base/shell/command.ts';
import { textOfFile } from '../base/text/file.ts';
import type { ListenerMaterial, TlsMaterial } from '../wire/tls/configurator.ts';
import { tlsProblem } from '../wire/tls/material.ts';
import { readCaPath } from '../world/regular-files.ts';
import type { Disk } from '../world/world.ts';
import { readCertificate } from './certificates.ts';
import { type ConfigIssue, ruleIssue, warning } from './issues.ts';
import type { AgentPlan } from './plan.ts';
import { haveSameFiles, type TlsFiles } from './tls-plan.ts';

/**
 * Whether the files must exist. `elsewhere`: the configuration is checked on another host than the
 * one it is for, so a missing file gives only a warning.
 */
export type CertificatePlace = 'here' | 'elsewhere';

export interface ReadMaterial {
  readonly material: TlsMaterial;
  readonly issues: readonly ConfigIssue[];
}

export async function readMaterial(
  plan: AgentPlan,
  disk: Disk,
  place: CertificatePlace,
): Promise<ReadMaterial> {
  const reader = new Reader(disk, place);
  const common = await filesOf(reader, plan.tls);
  const ofListener = async (files: TlsFiles): Promise<ListenerMaterial | undefined> => {
    if (haveSameFiles(files, plan.tls) || haveSameFiles(files, {})) return undefined;
    const own = await filesOf(reader, files);
    return { ...common, ...own, caPem: own.caPem.length > 0 ? own.caPem : common.caPem };
  };
  const https = await ofListener(plan.tls.https);
  const grpc = await ofListener(plan.tls.grpc);
  const material = { ...common, ...(https && { https }), ...(grpc && { grpc }) };
  const { issues, missing } = reader;
  if (missing || issues.length > 0) return { material, issues };
  return { material, issues: settingsProblem(plan, material) };
}

async function filesOf(
  reader: Reader,
  { caFile, caPath, certFile, keyFile }: TlsFiles,
): Promise<ListenerMaterial> {
  const inFile = caFile !== undefined && (await reader.certificate('ca_file', caFile));
  const caPem = [
    ...(inFile ? [inFile] : []),
    ...(caPath === undefined ? [] : await reader.authorities('ca_path', caPath)),
  ];
  if ((certFile === undefined) !== (keyFile === undefined)) {
    reader.refuse('cert.pair', "'cert_file' and 'key_file' must be given together");
  }
  const certPem = certFile && (await reader.certificate('cert_file', certFile));
  const keyPem = keyFile && (await reader.key('key_file', keyFile));
  return { caPem, ...(certPem && keyPem ? { identity: { certPem, keyPem } } : {}) };
}

/** Reports a `verify_…` setting without the files that it needs. */
function settingsProblem(plan: AgentPlan, material: TlsMaterial): readonly ConfigIssue[] {
  const given = plan.autoEncrypt.tls || plan.autoConfig.enabled;
  const verifyIncomingGrpc = plan.tls.verifyIncomingGrpc && plan.ports.grpcTls !== null;
  const settings = { ...plan.tls, verifyIncomingGrpc };
  const text = tlsProblem(settings, material, given ? 'servers' : 'files');
  return text === undefined ? [] : [ruleIssue('tls.material', text)];
}

class Reader {
  readonly issues: ConfigIssue[] = [];
  /** Whether a file was missing and `place` allows that. */
  missing = false;
  readonly #disk: Disk;
  readonly #place: CertificatePlace;

  constructor(disk: Disk, place: CertificatePlace) {
    this.#disk = disk;
    this.#place = place;
  }

  refuse(id: string, text: string, key?: string): void {
    this.#add(ruleIssue(id, text, key));
  }

  /** Several listeners may name the same file. */
  #add(issue: ConfigIssue): void {
    if (!this.issues.some(({ text }) => text === issue.text)) this.issues.push(issue);
  }

  async certificate(key: string, path: string): Promise<string | undefined> {
    const bytes = await this.#read(key, path);
    return bytes && this.#certificateIn(key, path, bytes);
  }

  #certificateIn(key: string, path: string, bytes: Uint8Array): string | undefined {
    const pem = Buffer.from(bytes).toString('utf8');
    if (readCertificate(pem) !== undefined) return pem;
    const file = key === 'cert_file' ? path : `${key}: ${path}`;
    this.refuse(`${key}.empty`, `${file} does not hold a certificate${hint(bytes)}`, key);
    return undefined;
  }

  async key(key: string, path: string): Promise<string | undefined> {
    const bytes = await this.#read(key, path);
    if (bytes === undefined) return undefined;
    const pem = Buffer.from(bytes).toString('utf8');
    if (/^Proc-Type: 4,ENCRYPTED|^-----BEGIN ENCRYPTED/m.test(pem)) {
      const remedy = afterSentence(
        programCommand('openssl', 'pkey', '-in', path, '-out', blank('KEY_WITHOUT_PASSPHRASE')),
      );
      const text = `${key}: ${path} is protected by a passphrase; remove it with: ${remedy}`;
      this.refuse(`${key}.passphrase`, text, key);
      return undefined;
    }
    // `checkCertificates` compares the key with the certificate.
    const other = hint(bytes);
    if (other === '') return pem;
    this.refuse(`${key}.empty`, `${path} does not hold a private key${other}`, key);
    return undefined;
  }

  /** The certificates of a file, or of all files below a directory. */
  async authorities(key: string, root: string): Promise<readonly string[]> {
    const files = await readCaPath(this.#disk, root).catch((error: unknown) => {
      this.#unreadable(key, root, error);
      return [];
    });
    return files.flatMap(({ path, bytes }) => this.#certificateIn(key, path, bytes) ?? []);
  }

  async #read(key: string, path: string): Promise<Uint8Array | undefined> {
    try {
      return await this.#disk.readFile(path);
    } catch (error) {
      this.#unreadable(key, path, error);
      return undefined;
    }
  }

  #unreadable(key: string, path: string, error: unknown): void {
    const text = `${key}: ${fileErrorText('open', path, error)}`;
    if (this.#place === 'here') this.refuse(`${key}.unreadable`, text, key);
    else this.#add(warning(`${key}.unreadable`, `${text} (an agent would not start here)`));
    this.missing = true;
  }
}

/** Recognizes common file types that are not PEM, for the error text. */
function hint(bytes: Uint8Array): string {
  const [first] = bytes;
  if (first === undefined) return ': it is empty';
  if (first === 0x30) return ': it is DER, convert it to PEM with openssl';
  const read = textOfFile(bytes);
  const isUtf16 = read.ok && bytes.includes(0) && !read.text.includes('\0');
  return isUtf16 ? ': it is UTF-16, save it as UTF-8' : '';
}
