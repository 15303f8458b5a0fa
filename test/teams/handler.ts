/** The random teams as a function with the default options. It logs when each invocation began to stop. */
import { type LambdaHandler, lambdaWorker } from 'cadre/lambda';
import { CadreWorker } from 'cadre/worker';
import team from './cadre.config';

const serve = lambdaWorker(team);
let stoppedAt: number | undefined;

// oxlint-disable-next-line typescript/unbound-method -- it is called with its worker.
const { shutdown } = CadreWorker.prototype;
CadreWorker.prototype.shutdown = function noteShutdown(...args) {
  stoppedAt ??= Date.now();
  shutdown.apply(this, args);
};

export const handler: LambdaHandler = async (event, context) => {
  stoppedAt = undefined;
  const served = await serve(event, context);
  process.stdout.write(`${served.ended} ${JSON.stringify({ worker: process.pid, at: stoppedAt })}\n`);
  return served;
};
