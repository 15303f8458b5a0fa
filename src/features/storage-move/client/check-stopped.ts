import type { Client } from '@temporalio/client';
import { ActiveWorkers, LISTED_AFTER_STOP, listPools } from '../../../client/deployment/active-workers';
import { CadreError } from '../../../core/errors/failures';

interface Team {
  readonly cadre: string;
  readonly agents: readonly { readonly pool?: string | undefined }[];
}

/** Throws MoveRefused if a worker of any role or pool serves the team. */
export async function checkStopped(client: Client, { cadre, agents }: Team): Promise<void> {
  const workers = await new ActiveWorkers(client, cadre, listPools(agents)).find(() => true);
  if (workers.length === 0) return;
  throw new CadreError(
    'MoveRefused',
    `Workers of "${cadre}" still poll: ${workers.join(', ')}. Stop them. ${LISTED_AFTER_STOP}`,
  );
}
