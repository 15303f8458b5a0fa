/** The package entry point `cadre/worker`: runs a cadre's agents and workflows in your own process. */
import './checks/check-sdk';
export { CadreWorker } from '../assembly/cadre-worker';
export type { CadreWorkerOptions } from './worker-options';
export { type LoadedConfig, importConfig, loadConfig } from '../assembly/config';
export { person } from '../activities/questions/person';
export { type ArtifactStore, FileArtifactStore } from '../storage/artifact-store';
export { openArtifacts } from '../storage/open-artifacts';
export {
  S3ArtifactStore,
  type S3ArtifactStoreOptions,
  type S3Credentials,
} from '../storage/s3/s3-artifact-store';
export type {
  Effect,
  EffectLedger,
  EffectStanding,
  Intent,
  Settlement,
} from '../storage/ledger/effect-ledger';
export type { Deployment } from './deployment';
export { FileLedger } from '../storage/ledger/file-ledger';
export { type NamedLedger, openLedger } from '../storage/ledger/open-ledger';
export { S3Ledger } from '../storage/s3/s3-ledger';
export { type TelemetryOptions, installTelemetry } from './telemetry/install-telemetry';
