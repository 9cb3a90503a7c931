/** Writes an OCI image archive from files of this Linux machine, with `tar` and without Docker. */

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname, join } from 'node:path';

export interface Layer {
  readonly folder: string;
  /** `user:group` of all its files, as numbers. */
  readonly owner: string;
}

export interface Image {
  /** With its tag. */
  readonly name: string;
  readonly layers: readonly Layer[];
  /** `Env`, `User`, `Entrypoint` and the like, as the OCI image specification names them. */
  readonly config: object;
}

const MEDIA = 'application/vnd.oci.image';
/** The same files give the same archive. */
export const TAR = ['--create', '--sort=name', '--mtime=@0', '--numeric-owner'];

export function addFile(root: string, path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode });
}

/** Copies a program or library to `path`, and the libraries that it needs to their own paths. */
export function addProgram(root: string, source: string, path: string): void {
  cpSync(realpathSync(source), join(root, path));
  // Debian's libraries go before those of another compiler, where the loader of an image would not look.
  const env = { ...process.env, LD_LIBRARY_PATH: `/lib/${machine()}-linux-gnu` };
  // `ldd` fails for a static program, which needs none.
  const { stdout } = spawnSync('ldd', [source], { encoding: 'utf8', env });
  for (const [library] of stdout.matchAll(/\/\S+(?= \(0x)/g)) {
    cpSync(realpathSync(library), join(root, library));
  }
}

/** Copies programs from the PATH to `/bin`. */
export function addTools(root: string, names: readonly string[]): void {
  for (const name of names) {
    const { stdout } = spawnSync('sh', ['-c', 'command -v "$0"', name], { encoding: 'utf8' });
    if (!stdout.startsWith('/')) throw new Error(`the image needs ${name}: install it`);
    addProgram(root, stdout.trim(), `bin/${name}`);
  }
}

/** `docker load`, `podman load`, `ctr images import` and `skopeo copy oci-archive:` read the file. */
export function writeArchive({ name, layers, config }: Image, file: string): void {
  const work = `${file}.part`;
  mkdirSync(join(work, 'blobs/sha256'), { recursive: true });
  const blob = (type: string, bytes: Buffer) => {
    const hash = createHash('sha256').update(bytes).digest('hex');
    writeFileSync(join(work, 'blobs/sha256', hash), bytes);
    return { mediaType: `${MEDIA}.${type}`, digest: `sha256:${hash}`, size: bytes.length };
  };
  const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
  const stored = layers.map(({ folder, owner }) => {
    const [user, group] = owner.split(':');
    const flags = [`--owner=${user}`, `--group=${group}`, `--directory=${folder}`];
    const names = readdirSync(folder).sort();
    return blob(
      'layer.v1.tar',
      execFileSync('tar', [...TAR, ...flags, ...names], { maxBuffer: 2 ** 30 }),
    );
  });
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  const rootfs = { type: 'layers', diff_ids: stored.map(({ digest }) => digest) };
  const settings = blob('config.v1+json', json({ architecture, os: 'linux', config, rootfs }));
  const mediaType = `${MEDIA}.manifest.v1+json`;
  const manifest = { schemaVersion: 2, mediaType, config: settings, layers: stored };
  const annotations = {
    'io.containerd.image.name': name.includes('/') ? name : `docker.io/library/${name}`,
    'org.opencontainers.image.ref.name': name.replace(/.*:/, ''),
  };
  const manifests = [{ ...blob('manifest.v1+json', json(manifest)), annotations }];
  const pathOf = ({ digest }: typeof settings): string => `blobs/${digest.replace(':', '/')}`;
  const forDocker = [{ Config: pathOf(settings), RepoTags: [name], Layers: stored.map(pathOf) }];
  writeFileSync(join(work, 'index.json'), json({ schemaVersion: 2, manifests }));
  writeFileSync(join(work, 'manifest.json'), json(forDocker));
  writeFileSync(join(work, 'oci-layout'), json({ imageLayoutVersion: '1.0.0' }));
  const flags = ['--owner=0', '--group=0', `--file=${file}`, `--directory=${work}`];
  execFileSync('tar', [...TAR, ...flags, ...readdirSync(work).sort()]);
  rmSync(work, { recursive: true });
}
