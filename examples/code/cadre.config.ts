// A lead and two coders fix a repository. The task pushes the result as a branch, and asks for a review.
import { dirname } from 'node:path';
import {
  ApplicationFailure,
  bubblewrap,
  defineAgent,
  defineTeam,
  defineTask,
  folder,
  modelAgent,
} from 'cadre';
import { z } from 'zod';
import { pushBranch } from './push-branch';

const model = 'openai/gpt-6-luna';

// The demo sets SIMULATED_SHELL if bubblewrap cannot run on this machine. Commands can read the whole installation of Node.
const shell = process.env['SIMULATED_SHELL']
  ? {}
  : { sandbox: bubblewrap({ programs: [dirname(dirname(process.execPath))] }) };

const coder = modelAgent({
  name: 'coder',
  description: 'Fixes one bug',
  model,
  instructions: 'Fix the bug, describe the fix in the folder changes, and run its test.',
  input: z.object({ bug: z.string() }),
  workspace: shell, // a copy of the lead's workspace
  policy: { heartbeatTimeout: '15s' }, // the demo kills the worker, and the default waits 31 s
});

const lead = modelAgent({
  name: 'lead',
  description: 'Makes the tests of a repository pass',
  model,
  instructions: 'Run the tests. Give each failure to a coder, then run the tests again.',
  input: z.object({ repo: folder() }),
  workspace: { ...shell, from: ({ repo }) => repo },
  agents: [coder],
});

/** Replaces the API of a code host. */
const requestReview = defineAgent({
  name: 'request-review',
  description: 'Asks a person to review a branch',
  input: z.object({ branch: z.string(), reviewer: z.string() }),
  output: z.string(),
  act({ branch, reviewer }) {
    if (reviewer !== 'ada') throw ApplicationFailure.nonRetryable(`There is no reviewer ${reviewer}`);
    return `${reviewer} reviews ${branch}`;
  },
});

const fix = defineTask({
  name: 'fix',
  description: 'Fixes the tests, and asks for a review',
  input: z.object({ repo: folder(), reviewer: z.string() }),
  async run({ repo, reviewer }, { call }) {
    const { result, workspace } = await call(lead, { repo });
    const branch = await call(pushBranch, { version: workspace });
    return { result, review: await call(requestReview, { branch, reviewer }), workspace };
  },
});

export default defineTeam({
  cadre: 'code',
  agents: [lead, pushBranch, requestReview],
  tasks: [fix],
});
