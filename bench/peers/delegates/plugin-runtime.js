import { existsSync, writeFileSync } from 'node:fs';
import { AiSdkPlugin } from '@temporalio/ai-sdk';
import { DefaultLogger, NativeConnection, Runtime, Worker, bundleWorkflowCode } from '@temporalio/worker';
import { tools } from '../../delegates/tools.js';

/** The AI SDK's gateway has a dynamic import. A workflow cannot load the separate chunk that webpack makes for it. */
const webpackConfigHook = (config) => ({ ...config, output: { ...config.output, asyncChunks: false } });

/** Runs a worker with Temporal's plugin. Its first start writes the bundle, as a build for production would. */
export async function runWorker(modelProvider, workflowsPath) {
  const codePath = 'workflow-bundle.js';
  const logger = new DefaultLogger('ERROR');
  const plugins = [new AiSdkPlugin({ modelProvider })];

  if (!existsSync(codePath)) {
    const { code } = await bundleWorkflowCode({ workflowsPath, plugins, logger, webpackConfigHook });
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
}
