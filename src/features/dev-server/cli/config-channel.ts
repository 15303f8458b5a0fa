import { type Channel, channel } from 'node:diagnostics_channel';

/** Publishes the `LoadedConfig` of the running command, so that `cadre dev` can watch its modules. */
export const configChannel: Channel = channel('cadre:config');
