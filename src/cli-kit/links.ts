import { isCloud } from '../client/connection/cloud';

/**
 * Returns the link to a workflow in Temporal's Web UI, or undefined if the address of the Web UI is unknown.
 */
export function webUiLink(
  at: { address: string; namespace: string; uiUrl?: string | undefined },
  workflowId: string,
): string | undefined {
  const base = (process.env['TEMPORAL_UI_URL'] || at.uiUrl) ?? guess(at.address);
  if (base === undefined) return undefined;
  return `${base.replace(/\/$/, '')}/namespaces/${encodeURIComponent(at.namespace)}/workflows/${encodeURIComponent(workflowId)}`;
}

/**
 * All namespaces of Temporal Cloud have the same Web UI. A development server has its Web UI at its own port
 * plus 1000.
 */
function guess(address: string): string | undefined {
  if (isCloud(address)) return 'https://cloud.temporal.io';
  const [, host, port] = /^(127\.0\.0\.1|localhost|\[::1\]):(\d+)$/.exec(address) ?? [];
  const uiPort = Number(port) + 1000;
  return host === undefined || uiPort > 65_535 ? undefined : `http://${host}:${uiPort}`;
}
