/** Tests whether a running workflow could continue with the code of this worker. */
import type { Client } from '@temporalio/client';
import { type ReplayWorkerOptions, Worker } from '@temporalio/worker';
import { extensionsOf } from '../../client/extensions/extend-client';
import { PREBUILT_BUNDLE } from '../build-id';
import { type Bundled, bundles } from '../queue-workers';

/** Resolves to true if the history of the run replays. */
export type ReplayCheck = (run: { readonly workflowId: string; readonly runId: string }) => Promise<boolean>;

interface ReplaySettings extends Bundled {
  readonly client: Client;
  readonly workflowsPath?: string | undefined;
}

/** Replays one history at a time, because each replay starts a thread. */
export function makeReplayCheck(settings: ReplaySettings): ReplayCheck {
  const { client, workflowsPath } = settings;
  let code: Bundled | undefined = settings.bundle === undefined ? undefined : settings;
  const replay: ReplayCheck = async ({ workflowId, runId }) => {
    // A worker that runs only agents has no workflow code yet.
    code ??= await bundles(workflowsPath, extensionsOf(client));
    const history = await client.workflow.getHandle(workflowId, runId).fetchHistory();
    const { namespace, loadedDataConverter } = client.options;
    // Codecs get the namespace. In debug mode, the default of a replay, the SDK changes the hooks of the main thread.
    const untyped = { namespace, debugMode: false };
    const options: ReplayWorkerOptions = {
      ...untyped,
      workflowBundle: code.ownBundle ?? { codePath: code.bundle ?? PREBUILT_BUNDLE },
      dataConverter: { payloadCodecs: loadedDataConverter.payloadCodecs },
      workflowThreadPoolSize: 1,
    };
    let replays = false;
    for await (const { error } of Worker.runReplayHistories(options, [{ workflowId, history }]))
      replays = error === undefined;
    return replays;
  };
  let last: Promise<unknown> = Promise.resolve();
  return (run) => {
    const result = last.then(() => replay(run));
    last = result.catch(() => undefined);
    return result;
  };
}
