import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { passActivity } from '../../../src/activities/run/pass-activity';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { passEvents } from '../../../src/core/delegation/pass';
import { CadreError } from '../../../src/core/errors/failures';
import { TaskFold } from '../../../src/core/event-log/fold';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { store } from '../../../src/storage/stored-values';

test('a function whose stored input cannot be decrypted is parked, and its task is not undone', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'cadre-damaged-'));
  try {
    const artifacts = new FileArtifactStore(folder);
    const input = await store(artifacts, randomBytes(100).toString('hex'), 10);
    jest
      .spyOn(artifacts, 'get')
      .mockRejectedValue(new CadreError('DecryptionFailed', 'The data was changed'));
    const echo = defineTask({ name: 'echo', description: 'echoes', input: z.string(), run: (text) => text });
    const pass = passActivity({ tasks: new Map([['echo', echo]]), agents: new Map(), artifacts });
    const from = { task: 'echo', input, seed: 'seed', since: 0, delivered: [], calls: [] };
    const outcome = await pass({ now: 0, from, ended: [], messages: [] });
    expect(passEvents(new TaskFold().state, 'run', outcome)).toMatchObject([
      { type: 'stepParked', step: 'run', failure: { type: 'DecryptionFailed' } },
    ]);
  } finally {
    await rm(folder, { recursive: true });
  }
});
