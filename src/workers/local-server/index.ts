/** Finds the Temporal server of a cadre (configured or running), or starts one. */
export { type EmbeddedServer, startEmbeddedServer } from './embedded-server';
export {
  type FindServerOptions,
  type TemporalServer,
  findListeners,
  findOrStartServer,
  findRunningServer,
  recordedWebUi,
} from './find-server';
export { pickPort } from './ports';
export {
  CONTROLLER_SERVER,
  EMBEDDED_SERVER_SETTINGS,
  type ServerArguments,
  serverArguments,
} from './settings';
export { type BinaryOptions, type ServerBinaryOptions, fetchServerBinary, isOlder } from './temporal-binary';
export { fetchTestServerBinary } from './test-server';
