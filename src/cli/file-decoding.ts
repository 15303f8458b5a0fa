import type { LoadedDataConverter } from '@temporalio/common';
import { resolveConnection } from '../client/connection';
import { converterFor, keyringFor } from '../client/extensions/extend-client';
import type { ArtifactStore } from '../storage/artifact-store';
import { openArtifacts } from '../storage/open-artifacts';
import { type CommonFlags, connectionFlags } from './connection-options';
import { configOf } from './session';

export interface FileDecoding {
  readonly converter: LoadedDataConverter;
  readonly namespace: string;
  readonly artifacts: () => ArtifactStore;
}

/** Returns what a command needs to read a history file without a server. Throws ConfigInvalid. */
export async function fileDecoding(flags: CommonFlags): Promise<FileDecoding> {
  const config = await configOf(flags);
  return {
    converter: converterFor(config),
    namespace: resolveConnection(connectionFlags(flags)).namespace,
    artifacts: () => openArtifacts(process.env, keyringFor(config.encryptionKeys)),
  };
}
