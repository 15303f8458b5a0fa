// Pushes a version of a folder to the repository in GIT_REMOTE, and deletes the branch if the task fails.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { defineAgent, folder, openFolder } from 'cadre';
import { z } from 'zod';

type Git = (...args: string[]) => Promise<unknown>;

/** The key is the same in each attempt and in `compensate`, so all of them use one branch. */
const nameBranch = (key: string) => `fix-${createHash('sha256').update(key).digest('hex').slice(0, 12)}`;

/** Runs `work` with a temporary clone. Its work tree is the folder `files`, which does not exist yet. */
async function withClone(work: (git: Git, files: string) => Promise<unknown>): Promise<void> {
  const cwd = await mkdtemp(join(tmpdir(), 'clone-'));
  const git: Git = (...args) => promisify(execFile)('git', args, { cwd });
  try {
    await git('clone', '--bare', '--', process.env['GIT_REMOTE'] ?? '', 'git');
    await work((...args) => git('--git-dir=git', ...args), join(cwd, 'files'));
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

export const pushBranch = defineAgent({
  name: 'push-branch',
  description: 'Pushes a version of the repository as a branch',
  input: z.object({ version: folder() }),
  output: z.string(),
  async act({ version }, { artifacts, idempotencyKey }) {
    const branch = nameBranch(idempotencyKey);
    await withClone(async (git, files) => {
      const opened = await openFolder(artifacts, version);
      await opened.writeTo(files);
      await git(`--work-tree=${files}`, 'add', '--all');
      // The version lacks secret files, and the commit must not delete them.
      for (const path of opened.withheld)
        await git(`--work-tree=${files}`, 'reset', 'HEAD', '--', `:(literal)${path}`);
      await git(`--work-tree=${files}`, 'commit', '--allow-empty', '--message', 'Fix the tests');
      await git('push', '--force', 'origin', `HEAD:refs/heads/${branch}`);
    });
    return branch;
  },
  compensate: ({ action }) => withClone((git) => git('push', 'origin', `:refs/heads/${nameBranch(action)}`)),
});
