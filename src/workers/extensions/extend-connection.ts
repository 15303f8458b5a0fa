/**
 * Applies extensions to all Temporal workers on a connection. The SDK gives the plugins of a connection to each
 * of its workers, and Cadre's plugin is the last one, so no other plugin can remove the encryption.
 */
import type { LoadedDataConverter } from '@temporalio/common';
import type { NativeConnection, WorkerInterceptors, WorkerOptions } from '@temporalio/worker';
import { telemetry } from '../../activities/telemetry/telemetry';
import { withPlugins } from '../../client/extensions/extend-client';
import { loadConverter } from '../../client/extensions/load-converter';
import { electionId } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { OPAQUE_IDS } from '../../core/naming/opaque-names';
import type { Keyring } from '../../storage/encryption/keyring';
import type { TemporalExtensions, TemporalPlugin } from '../../storage/temporal-extensions';
import { replaceConverter } from '../../util/sdk-internals/sdk-worker';
import { reportMissingMembers } from '../checks/check-sdk-members';
import { allowFixedSlots } from '../slots/slot-options';
import { guardWorkflows } from './guard-workflows';
import { isolateSignals } from './isolate-signals';
import type { UnreadableActivities } from './unreadable-activities';

export interface WorkerExtensions extends TemporalExtensions {
  readonly cadre: string;
  readonly concurrency: number | undefined;
  readonly keyring: Keyring | undefined;
  readonly unreadable: UnreadableActivities;
}

export function extendConnection(
  connection: NativeConnection,
  extensions: WorkerExtensions,
): NativeConnection {
  const plugins = new Set<TemporalPlugin>([...(connection.plugins ?? []), ...(extensions.plugins ?? [])]);
  return withPlugins(isolateSignals(connection), [
    optionsPlugin(extensions),
    ...[...plugins].map(workerHooks),
    converterPlugin(extensions),
  ]);
}

/** Leaves out `configureClient`. The client of an activity already gets the converter of its worker. */
function workerHooks(plugin: TemporalPlugin): TemporalPlugin {
  const configureWorker = plugin.configureWorker?.bind(plugin);
  const runWorker = plugin.runWorker?.bind(plugin);
  const hooks = omitUndefined({ configureWorker, runWorker });
  return { name: plugin.name, ...hooks };
}

/** Sets the user's options, before the user's plugins see them. */
function optionsPlugin({ dataConverter, interceptors = {} }: TemporalExtensions): TemporalPlugin {
  const { workflowModules: _bundled, client, activity = [], ...others } = interceptors;
  return {
    name: 'cadre-options',
    configureWorker: (options) => ({
      ...options,
      ...omitUndefined({ dataConverter }),
      interceptors: {
        ...options.interceptors,
        ...others,
        ...omitUndefined({ client }),
        activity: [...(options.interceptors?.activity ?? []), ...activity],
      },
    }),
  };
}

function converterPlugin({
  cadre,
  keyring,
  unreadable,
  concurrency,
  plugins = [],
}: WorkerExtensions): TemporalPlugin {
  const isBundled = plugins.some((plugin) => plugin.configureBundler !== undefined);
  return {
    name: 'cadre-converter',
    configureWorker(options): WorkerOptions {
      const {
        activity = [],
        workflowModules = [],
        ...others
      }: WorkerInterceptors = options.interceptors ?? {};
      // The result always has Cadre's codec, so check the options of the user and the plugins.
      if (keyring !== undefined || options.dataConverter?.payloadCodecs?.length) telemetry.hasCodec = true;
      const hidesIds = keyring !== undefined && options.workflowBundle !== undefined;
      return {
        ...allowFixedSlots(options, concurrency),
        dataConverter: loadConverter(options.dataConverter, keyring, electionId(cadre)),
        interceptors: {
          ...others,
          activity: [unreadable.interceptor, ...activity],
          // The SDK warns of modules that it cannot add to a finished bundle.
          ...(isBundled ? {} : { workflowModules }),
        },
        ...(hidesIds ? { activities: { ...options.activities, [OPAQUE_IDS]: () => Promise.resolve() } } : {}),
      };
    },
    runWorker(worker, next) {
      const converter = worker.options.dataConverter as LoadedDataConverter;
      const isGuarded = guardWorkflows(worker, converter, keyring !== undefined, unreadable);
      if (!isGuarded) {
        const effect = 'Cadre cannot encrypt failures, or return activities for which it has no key';
        reportMissingMembers([{ name: 'Worker.workflowCreator', effect, isRequired: keyring !== undefined }]);
      }
      replaceConverter(worker, isGuarded ? unreadable.defer(converter) : converter);
      return next(worker);
    },
  };
}
