import type { CadreWorker } from '../../assembly/cadre-worker';
import { LATE, within } from '../../util/waiting';
import type { Output } from '../output';
import type { Session } from '../session';
import type { Obstacle, Repair } from './repair';
import { RepairCheck } from './repair-check';

/** Time in ms between two checks while the worker runs. */
const CHECK_INTERVAL = 2000;
/** Number of failed checks in a row after which the worker stops. */
const FAILED_CHECKS_MAXIMUM = 3;

const FIX =
  "Start the team's workers. To let this machine take any work of the team, run `npx --no-install cadre worker` in another terminal, or repeat the command with --worker.";

/**
 * Runs `work` with a worker in this process, for as long as {@link RepairCheck} allows one. After the first obstacle,
 * `work` waits for other workers, even if the obstacle disappears. `setWorker` gets the worker, and undefined if it
 * stops early. `work` may have begun, and must return the same promise at each call.
 */
export async function withCheckedWorker<Result>(
  session: Session,
  output: Output,
  setWorker: (worker: CadreWorker | undefined) => void,
  work: () => Promise<Result>,
  repair: Repair,
): Promise<Result> {
  const check = new RepairCheck(session, repair, session.server?.origin === 'started');
  const obstacles = await check.beforeStart();
  if (obstacles.length > 0) {
    writeObstacles('No worker runs, and this command starts none', obstacles, output);
    return work();
  }
  const watched = async (): Promise<void> => {
    const found = await untilObstacle(work(), check);
    if (found.length === 0) return;
    writeObstacles('This command stops its worker', found, output);
    setWorker(undefined);
  };
  const { withWorkerHere } = await import('../with-worker-here.js');
  // A sweep would resume all terminated tasks of the team.
  await withWorkerHere(session, output, setWorker, watched, { sweep: false });
  return work();
}

/** Returns an empty list if `working` resolves first, and rejects if it rejects first. */
async function untilObstacle(working: Promise<unknown>, check: RepairCheck): Promise<Obstacle[]> {
  const ended = working.then(() => undefined);
  let failures = 0;
  while ((await within(ended, CHECK_INTERVAL)) === LATE) {
    const found = await Promise.race([ended, check.whileRunning()]);
    if (found === undefined) break;
    failures = found.length === 0 ? 0 : failures + 1;
    if (failures === FAILED_CHECKS_MAXIMUM || found.some(({ type }) => type !== 'checkFailed')) return found;
  }
  return [];
}

function writeObstacles(decision: string, reasons: readonly Obstacle[], output: Output): void {
  output.warn(`${decision}, so the repair waits for the team's workers.`);
  for (const { message } of reasons) output.line(`  ${message}`);
  output.line(`  → ${FIX}`);
  output.addToResult({ noWorker: { reasons, fix: FIX } });
}
