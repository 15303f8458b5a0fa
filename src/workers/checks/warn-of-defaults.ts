import { Runtime } from '@temporalio/worker';
import { resolveDefaults, warnOfDeprecated } from '../../activities/team/defaults';
import { telemetry } from '../../activities/telemetry/telemetry';
import type { CadreWorkerOptions } from '../worker-options';

/** Warns once if a worker has deprecated defaults. */
export function warnOfDefaults(
  options: CadreWorkerOptions,
  { roles, leadership }: Required<Pick<CadreWorkerOptions, 'roles' | 'leadership'>>,
): void {
  if (options.isPrivate) return;
  const elects = leadership === 'elected' && roles.includes('leader') && options.term === undefined;
  const defaults = resolveDefaults(options, elects && options.leadership === undefined);
  const log = (message: string, details: object): void => Runtime.instance().logger.warn(message, details);
  // A process warning would put plain text between the lines of JSON.
  warnOfDeprecated(defaults, 'worker', telemetry.hasJsonLogs ? log : undefined);
}
