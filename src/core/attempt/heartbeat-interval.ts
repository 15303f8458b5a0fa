import { DEFAULT_HEARTBEAT_TIMEOUT, MODEL_HEARTBEAT_TIMEOUT } from './policy';

/** Two heartbeats fit into the timeout, in case one is lost. */
const HEARTBEATS_PER_TIMEOUT = 2.5;
/** Time in ms that is left of a default timeout when a heartbeat is due. It outlasts a stall of 10 s. */
const DEFAULT_MARGIN = 11_000;

/** Returns the time in ms between the regular heartbeats of an attempt with this `timeout`. */
export function heartbeatIntervalOf(timeout: number): number {
  const isDefault = timeout === DEFAULT_HEARTBEAT_TIMEOUT || timeout === MODEL_HEARTBEAT_TIMEOUT;
  return isDefault ? timeout - DEFAULT_MARGIN : timeout / HEARTBEATS_PER_TIMEOUT;
}
