/** Helpers for the tests of a store that several namespaces share. */
import { msToTs } from '@temporalio/common/lib/time';
import { Client } from '@temporalio/client';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { ArtifactStore } from '../../../src/storage/artifact-store';
import { layersOf } from '../../../src/storage/encryption/overlay';
import { pollUntil } from '../../../src/util/waiting';

export const HELLO = [{ id: 'm1', role: 'user', parts: [{ type: 'text', text: 'Hello' }] }];

/** Registers a namespace, and returns its client when the server accepts requests for it. */
export async function addNamespace(temporal: Client, namespace: string): Promise<Client> {
  const workflowExecutionRetentionPeriod = msToTs('1 day');
  await temporal.workflowService.registerNamespace({ namespace, workflowExecutionRetentionPeriod });
  const client = new Client({ connection: temporal.connection, namespace });
  const isReady = (): Promise<boolean> => client.workflow.count().then(Boolean, () => false);
  await pollUntil(isReady, { interval: 50 });
  return client;
}

/** Returns a function that lists the warnings CADRE_OTHER_NAMESPACE of the current test. */
export function collectWarnings(): () => string[] {
  let warnings: string[] = [];
  beforeEach(() => {
    warnings = [];
    jest.spyOn(process, 'emitWarning').mockImplementation((message, options) => {
      if ((options as { code?: string } | undefined)?.code === 'CADRE_OTHER_NAMESPACE')
        warnings.push(String(message));
    });
  });
  afterEach(() => jest.restoreAllMocks());
  return () => warnings;
}

export async function firstWarning(warnings: () => string[]): Promise<string | undefined> {
  await pollUntil(() => warnings().length > 0, { interval: 10, timeLimit: 3000 });
  return warnings()[0];
}

/** Imports a chat in the namespace of `from`, and looks for it twice in that of `to`. Only the first look checks the store. */
export async function moveChat(
  { from, to }: { readonly from: Client; readonly to: Client },
  open: () => ArtifactStore,
  warnings: () => string[],
): Promise<void> {
  const connect = (temporal: Client): CadreClient =>
    new CadreClient(temporal, { cadre: 'shop', artifacts: open() });
  await connect(from).thread('one', { owner: 'ada' }).append(HELLO);
  expect(await connect(from).threads({ owner: 'new-user' })).toEqual([]);
  expect(await connect(to).threads({ owner: 'ada' })).toEqual([]);
  expect(await firstWarning(warnings)).toContain(
    'has threads of the team "shop" in the namespace "default", but none were found for the team "shop" in the namespace "moved"',
  );
  const artifacts = open();
  const list = jest.spyOn(layersOf(artifacts).plain, 'listRecords');
  expect(await new CadreClient(to, { cadre: 'shop', artifacts }).thread('one').messages()).toEqual([]);
  expect(list).not.toHaveBeenCalled();
}
