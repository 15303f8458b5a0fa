/**
 * Worker process of `cadre dev`. It runs `cadre worker`, and stops when its parent disconnects or ends, as
 * after Ctrl-C.
 */
import { EXIT } from '../../../cli/exit';
import type { LoadedConfig } from '../../../assembly/config';
import { configChannel } from './config-channel';

process.once('disconnect', () => {
  // Until the worker is ready, there is no handler for Ctrl-C.
  if (!process.emit('SIGINT')) process.exit(EXIT.interrupted);
});

// The parent cannot find the workflow module and computed imports without running the configuration.
configChannel.subscribe((config) => {
  const { workflowsPath = [] } = config as LoadedConfig;
  // The callback ignores the error if the parent has already disconnected.
  process.send?.(Object.keys(require.cache).concat(workflowsPath), () => undefined);
});

void import('../../../cli/main.js');
