import type { TaskHandle } from '../../src/assembly/task-handle';
import { failureInfo } from '../../src/core/errors/failure-info';
import { isParked } from '../../src/core/task/human-input';
import { type TaskState, isOpen, stepState } from '../../src/core/event-log/state';
import { rounds } from '../support/size';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { FaultPoints } from '../../src/testing/fault-points';
import { runSimulation } from './run-simulation';
import { type RowScript, type StepScript, randomScenario, scriptOf } from './scenario';
import { SCRIPTED_TASKS, scriptedAgents } from './scripted-team';
import { sleep } from './virtual-clock';
import { World } from './world';

const SCENARIOS = rounds(3, 50);
const POLL_INTERVAL = 250;

const worlds = new Map<string, World>();
let cadre: ServerCadre;
let simulated: string[][];

beforeAll(async () => {
  simulated = JSON.parse(await runSimulation('--endings', `${SCENARIOS}`)) as string[][];
  const agents = scriptedAgents((task) => worlds.get(task) as World, new FaultPoints(async () => undefined));
  cadre = await startServerCadre(agents, { tasks: SCRIPTED_TASKS });
});

afterAll(() => cadre.close());

test.each(Array.from({ length: SCENARIOS }, (_, seed) => seed))(
  'the rows of scenario %i end alike as tasks',
  async (seed) => {
    const { task, rows } = randomScenario(seed);
    const endings = rows.map((row, index) => runAsTask(task, `scenario-${seed}-${index}`, row));
    expect(await Promise.all(endings)).toEqual(simulated[seed]);
  },
);

async function runAsTask(name: string, id: string, steps: RowScript): Promise<string> {
  const world = new World();
  worlds.set(id, world);
  const task = await cadre.client.start(name, { steps }, { id });
  for (;;) {
    await sleep(POLL_INTERVAL);
    const { state } = await task.describe();
    if (isOpen(state.phase)) {
      for (const step of Object.keys(state.steps))
        await answer(task, state, step, scriptOf(steps, step), world).catch(unlessWithdrawn);
      continue;
    }
    if (state.phase.kind === 'completed') world.checkAll(steps, await task.result());
    else world.checkNothing(steps);
    expect(world.violations).toEqual([]);
    return world.endingOf(steps, state.phase.kind === 'compensated' ? 'failed' : state.phase.kind);
  }
}

/** Answers as the person in the simulation does. */
async function answer(
  task: TaskHandle<unknown>,
  state: TaskState,
  id: string,
  script: StepScript | undefined,
  world: World,
): Promise<void> {
  const now = stepState(state, id);
  if (isParked(state, id)) await task.resolve(id, 'retry');
  else if (now.kind === 'asking') await task.answer(id, 'yes', { hash: now.hash });
  else if (now.kind === 'awaitingApproval' && script !== undefined) {
    if (script.approval === 'yes') world.approved.add(script.id);
    await task.answer(id, script.approval, { hash: now.hash });
  }
}

/** The failure of another step may end a wait just before its answer. */
function unlessWithdrawn(error: unknown): void {
  if (!['NotAsked', 'NotParked'].includes(failureInfo(error).type)) throw error;
}
