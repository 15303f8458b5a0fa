/** Entry point of the process that runs one try for the page. It stops if the page's process ends. */
import { CadreClient } from '../../../assembly/cadre-client';
import { importConfig } from '../../../assembly/config';
import { EXIT } from '../../../cli-kit/exit';
import { onInterrupt } from '../../../cli-kit/interrupt';
import { connect, withConnectionPlugins } from '../../../client/connection/connection';
import { useDevelopmentEnvFiles } from '../../../util/env/env-file';
import { extensionsIn } from '../../../storage/temporal-extensions';
import { pageFailure } from '../server/page-failure';
import { STOP_TIME_LIMIT, type TryOrder, type TryReply } from '../server/try-process';
import { previewTry, tryCall } from './try-call';

async function run({ work, cadre, configFile, connection, isDevelopment }: TryOrder): Promise<unknown> {
  if (isDevelopment) useDevelopmentEnvFiles();
  const config = await importConfig(configFile);
  const temporal = await connect(withConnectionPlugins(connection, config));
  const client = new CadreClient(temporal, { cadre, ...extensionsIn(config) });
  if (work.type === 'preview') return previewTry(client, config, work.ref);
  // Until now, a signal ends the process at once. A rehearsal first has to end its workflows.
  const { signal } = onInterrupt(() => setTimeout(() => process.exit(EXIT.interrupted), STOP_TIME_LIMIT));
  return tryCall(client, config, work, signal);
}

function replyAndExit(reply: TryReply<unknown>): void {
  process.send?.(reply, () => process.exit());
}

process.once('disconnect', () => process.emit('SIGHUP') || process.exit(EXIT.interrupted));
process.once('message', (order: TryOrder) => {
  run(order).then(
    (value) => replyAndExit({ value }),
    (error: unknown) => replyAndExit({ failure: pageFailure(error) }),
  );
});
