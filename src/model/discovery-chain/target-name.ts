/** The parts that identify a target. An empty subset means all instances. */
export interface TargetName {
  readonly service: string;
  readonly subset: string;
  readonly namespace: string;
  readonly datacenter: string;
  /** In place of the subset and the datacenter. */
  readonly peer?: string;
}
