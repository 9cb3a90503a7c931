/** The IDs of the failing checks by which an agent takes its node or a service out of use. */

export const NODE_MAINTENANCE_ID = '_node_maintenance';
const SERVICE_MAINTENANCE_PREFIX = '_service_maintenance:';

export function serviceMaintenanceId(serviceId: string): string {
  return SERVICE_MAINTENANCE_PREFIX + serviceId;
}

/** Whether the check with this ID is a maintenance, of a node or of a service. */
export function isMaintenance(checkId: string): boolean {
  return checkId === NODE_MAINTENANCE_ID || checkId.startsWith(SERVICE_MAINTENANCE_PREFIX);
}
