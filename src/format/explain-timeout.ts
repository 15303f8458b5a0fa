/** Adds the cause to Temporal's message about a missed heartbeat. Other messages stay as they are. */
export function explainTimeout(message: string): string {
  const isHeartbeat = /^(?:Timed out: HEARTBEAT|activity Heartbeat timeout)$/.test(message);
  return isHeartbeat ? `${message} (its worker was killed or blocked)` : message;
}
