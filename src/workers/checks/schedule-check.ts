import type { Client } from '@temporalio/client';
import { Runtime } from '@temporalio/worker';
import { Schedules } from '../../client/schedules';
import type { SchedulableTask } from '../../core/time/schedule';

/** Warns at the start of a worker if the server's schedules differ from its tasks. Never delays a shutdown. */
export function scheduleCheck(
  client: Client,
  cadre: string,
  tasks?: readonly SchedulableTask[],
): { run(): Promise<void>; shutdown(): void } {
  let isStopped = false;
  const check = async (): Promise<void> => {
    const warnings = await new Schedules(client, cadre).warnings(tasks);
    if (!isStopped) for (const warning of warnings) Runtime.instance().logger.warn(warning, { cadre });
  };
  return { run: () => Promise.resolve(void check()), shutdown: () => void (isStopped = true) };
}
