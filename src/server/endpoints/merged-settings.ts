/** `MergeCentralConfig`: proxies are listed with `proxy-defaults` and `service-defaults` applied. */

import { centralRequest, withCentralSettings } from '../../agent/local/central-settings.ts';
import { bytesText } from '../../base/text/bytes.ts';
import { shortName } from '../../base/text/short-name.ts';
import {
  type CheckServiceNode,
  NodeService,
  type ServiceNode,
} from '../../model/catalog/catalog.ts';
import type { ServiceConfigRequest } from '../../model/config-entry/rpc.ts';
import { RpcError } from '../../rpc/method.ts';
import type { Indexed } from '../../state/store/blocking-query.ts';
import { resolvedServiceConfig } from '../../state/store/read/service-config.ts';
import { objectBytes } from '../../state/store/size.ts';
import type { StoreReader } from '../../state/store/view.ts';

/** Applies `merge` to the service in a row. */
type InRow<Row> = (row: Row, merge: (service: NodeService) => NodeService) => Row;

export const inService: InRow<NodeService> = (service, merge) => merge(service);

export const inInstance: InRow<CheckServiceNode> = (row, merge) => ({
  ...row,
  Service: row.Service && merge(row.Service),
});

export const inCatalogRow: InRow<ServiceNode> = (row, merge) => {
  const own = { Kind: row.ServiceKind, Service: row.ServiceName, Proxy: row.ServiceProxy };
  return { ...row, ServiceProxy: merge(NodeService.of(own)).Proxy };
};

/** The most that defaults add to an answer, which repeats them for each proxy and each upstream. */
const REPEATED_BYTES_MAX = { proxy: 16 * 1024 * 1024, list: 128 * 1024 * 1024 };

/** The defaults of one proxy, with their size. Throws if they are too large to be sent. */
export function sendableDefaults(reader: StoreReader, request: ServiceConfigRequest) {
  const { index, result } = resolvedServiceConfig(reader, request);
  const bytes = objectBytes(result);
  requireRoom(request.Name, bytes, 'proxy');
  return { index, result, bytes };
}

function requireRoom(service: string, bytes: number, of: keyof typeof REPEATED_BYTES_MAX): void {
  if (bytes <= REPEATED_BYTES_MAX[of]) return;
  throw new RpcError(
    `the defaults of ${JSON.stringify(shortName(service))} are too large: they would add more than ${bytesText(REPEATED_BYTES_MAX[of])} to one ${of}. Make its service-defaults or the proxy-defaults smaller`,
  );
}

/** The rows are read at once: they decide which config entries a blocking query has to watch. */
export function withMergedSettings<Row>(
  reader: StoreReader,
  found: Indexed<Iterable<Row>>,
  inRow: InRow<Row>,
): Indexed<readonly Row[]> {
  let { index } = found;
  // The proxies of one service nearly always ask the same.
  const resolved = new Map<string, ReturnType<typeof sendableDefaults>>();
  let bytes = 0;
  const merge = (service: NodeService): NodeService => {
    const request = centralRequest(service, '');
    if (request === null) return service;
    const question = JSON.stringify([request.Name, request.MeshGateway, request.UpstreamIDs]);
    const central = resolved.get(question) ?? sendableDefaults(reader, request);
    resolved.set(question, central);
    bytes += central.bytes;
    requireRoom(request.Name, bytes, 'list');
    index = Math.max(index, central.index);
    return withCentralSettings(service, central.result);
  };
  const result = Array.from(found.result, (row) => inRow(row, merge));
  return { index, result };
}
