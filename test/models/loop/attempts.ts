import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { type CallOptions, type CallResult, callAgent } from '../../../src/testing/call-agent';
import type { Script, ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelOfFile } from '../scripted';

export const DOWN: ScriptedReply = { kind: 'error', status: 503 };

export const calling = (name: string, input: unknown, more: object = {}): ScriptedReply => ({
  kind: 'answer',
  toolCalls: [{ name, input }],
  ...more,
});

/** Returns a script with these replies in order, and then the answer `done`. */
export function inOrder(...replies: ScriptedReply[]): Script {
  return () => replies.shift() ?? 'done';
}

export const resultsIn = (request: ScriptedRequest | undefined): string[] =>
  request?.messages.filter(({ role }) => role === 'tool').map(({ text }) => text) ?? [];

/** Runs the attempts of one step per test, with the same stores. Call it outside of tests. */
export function attemptsOfEachTest() {
  const model = modelOfFile();
  const folder = TemporaryFolder.ofEachTest();
  let options: CallOptions;
  let number: number;
  beforeEach(() => {
    options = { artifacts: new FileArtifactStore(folder.path), ledger: new MemoryLedger() };
    number = 0;
  });
  const files = (): string[] =>
    readdirSync(folder.path, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name));
  return {
    run(agent: AnyAgent, script: Script, more: CallOptions = {}): Promise<CallResult<unknown>> {
      model.becomes(script);
      model.calls.length = 0;
      return callAgent(agent, 'the task', { ...options, attempt: (number += 1), ...more });
    },
    /** The requests of the latest attempt. */
    get requests(): ScriptedRequest[] {
      return model.calls.map(({ request }) => request);
    },
    get artifacts() {
      return options.artifacts as FileArtifactStore;
    },
    files,
    /** Returns how often the store contains `text`. */
    countStored: (text: string): number =>
      files().reduce((sum, file) => sum + readFileSync(file, 'utf8').split(text).length - 1, 0),
  };
}
