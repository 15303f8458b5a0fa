import type { Client } from '@temporalio/client';
import { Schedules } from '../../../client/schedules';
import type { LoadedConfig } from '../../../assembly/config';
import type { Finding } from './finding';

export async function checkSchedules(
  client: Client,
  { cadre, file, tasks }: LoadedConfig,
  add: (finding: Finding) => void,
): Promise<void> {
  if (file === undefined) return;
  for (const message of await new Schedules(client, cadre).warnings(tasks))
    add({ check: 'schedules', kind: 'warning', message });
}
