import { defineTeam } from '../../../src';
import type { QuestionEvent } from '../../../src/activities/hooks/hooks';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { startServerCadre } from '../../support/server-cadre';
import { TASKS, TEAMS } from './team';
import { findTrial } from './trial';

export interface Teams {
  readonly clients: Readonly<Record<keyof typeof TEAMS, CadreClient>>;
  readonly close: () => Promise<void>;
}

/** Starts one server, and a worker for each team. */
export async function startTeams(): Promise<Teams> {
  const options = {
    tasks: TASKS as never,
    // Trust does not depend on an election, and on a busy machine the leader would lose its lease.
    leadership: 'server',
    onQuestion: (event: QuestionEvent) => findTrial(event).answer(event),
  } as const;
  const { client, connection, close } = await startServerCadre(TEAMS.usual, options);
  const { artifacts, temporal } = client;
  const cadre = 'second';
  const { agents, tasks } = defineTeam({ agents: TEAMS.second, tasks: options.tasks });
  const team = { ...options, cadre, agents, tasks };
  const worker = await CadreWorker.create({ ...team, connection, artifacts, shutdownGrace: 1000 });
  const running = worker.run();
  return {
    clients: { usual: client, second: new CadreClient(temporal, { cadre, artifacts }) },
    async close() {
      worker.shutdown();
      await running;
      await close();
    },
  };
}
