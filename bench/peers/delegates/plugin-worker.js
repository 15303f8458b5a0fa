/** A worker with Temporal's plugin. Its first start writes the bundle, as a build for production would. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AiSdkPlugin } from '@temporalio/ai-sdk';
import { DefaultLogger, NativeConnection, Runtime, Worker, bundleWorkflowCode } from '@temporalio/worker';
import { tools } from '../../delegates/tools.js';
import { provider } from './provider.js';

const codePath = 'workflow-bundle.js';
const logger = new DefaultLogger('ERROR');
const plugins = [new AiSdkPlugin({ modelProvider: provider })];

if (!existsSync(codePath)) {
  const workflowsPath = join(import.meta.dirname, 'plugin-workflows.js');
  const { code } = await bundleWorkflowCode({ workflowsPath, plugins, logger });
  writeFileSync(codePath, code);
}

Runtime.install({ logger });
const worker = await Worker.create({
  connection: await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS }),
  taskQueue: 'cadre',
  workflowBundle: { codePath },
  activities: tools,
  plugins,
});
await worker.run();
process.exit(0);
