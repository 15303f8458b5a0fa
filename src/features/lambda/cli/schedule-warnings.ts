import { Schedules } from '../../../client/schedules';
import type { Output } from '../../../cli/output';
import type { Session } from '../../../cli/session';

/** Writes a warning for each schedule that differs from the configuration file. */
export async function warnOfSchedules({ client, config }: Session, output: Output): Promise<void> {
  if (config.file === undefined) return;
  for (const warning of await new Schedules(client.temporal, client.cadre).warnings(config.tasks))
    output.line(`${output.paint('yellow', '!')} ${warning}`);
}
