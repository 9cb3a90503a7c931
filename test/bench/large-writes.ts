/**
 * Transactions and large values, written over 16 connections to the leader of three servers, with
 * fsync. Beside etcd, and the Consul of `CONSUL_BIN_NEW`.
 *
 *     npm run bench -- large-writes
 *
 * In brackets is the CPU time of one write in all three servers. The variables are those of
 * `everyday.ts`.
 */

import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, debianPeer, pathOr } from '../interop/peers/find.ts';
import { OTHER_BUILD, printRows } from './everyday/turns.ts';
import { ROWS, warmUp } from './large-writes/rows.ts';
import { consulKind, etcdKind, mobiusKind, otherBuildKind, startPool } from './raft/pools.ts';

build();
const other = process.env['MOBIUS_BENCH_OTHER'];
const consul = pathOr("Consul's figures", benchConsulPeer());
const etcd = pathOr("etcd's figures", debianPeer('etcd-server', 'etcd'));
const kinds = [
  { title: 'mobius', kind: mobiusKind(process.env['MOBIUS_BENCH_PROFILE']) },
  ...(other ? [{ title: OTHER_BUILD, kind: otherBuildKind(other) }] : []),
  ...(consul === null ? [] : [{ title: 'Consul', kind: consulKind(consul) }]),
  ...(etcd === null ? [] : [{ title: 'etcd', kind: etcdKind(etcd) }]),
];
const programs = await Promise.all(
  kinds.map(async ({ title, kind }) => ({ title, pool: await startPool(kind) })),
);
try {
  for (const program of programs) await warmUp(program);
  await printRows(ROWS, programs);
} finally {
  await Promise.all(programs.map(({ pool }) => pool.end()));
}
process.exit();
