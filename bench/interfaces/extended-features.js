/** The features of the team with a hook, budgets, jobs and workspaces. `features.js` describes their form. */
const { join } = require('node:path');
const { localFolder } = require('../../dist/client');
const { threadKey } = require('../../dist/core/thread/turn');
const { defineCards, defineInbox, defineStart, postMessage } = require('./features');
const { BUDGET, USER, openJobThread, startJob, waitForHooks, waitForNotice } = require('./fill');

const { tenant } = USER;
const JOB_THREAD = threadKey('default', 'cadre', 'jobs');
/** The query with which a page of `cadre/chat` follows its jobs. */
const WATCH = new URLSearchParams({ cadre: JSON.stringify({ id: 'page', watches: true, position: [] }) });

const QUESTIONS = [
  defineInbox('inbox with questions of tools', 'tasks with budgets'),
  defineCards("card after a model's writes", 'calls', 'writes'),
];

const BUDGETS = [
  {
    name: 'list budgets',
    grows: 'tasks with budgets',
    cli: (cli) => cli('budget'),
    client: (client) => client.budgets.list(),
    api: (api) => api('budgets', { tasks: 20 }),
    page: (page) => page('/team', '.meter'),
  },
  {
    name: "read a tenant's budget",
    grows: 'tasks with budgets',
    cli: (cli) => cli(`budget tenant.${tenant}`),
    client: (client) => client.budgets.read(`tenant.${tenant}`),
  },
  defineStart('call a model within two budgets', 'budgeted calls', 'find', { tenant, budget: BUDGET }),
];

const JOBS = [
  {
    name: 'list the jobs of a chat',
    grows: 'jobs',
    cli: (cli) => cli(`thread jobs --tenant ${tenant}`),
    client: (client) => openJobThread(client).jobs(),
    route: (route) => route(`/api/chat/jobs/stream?${WATCH}`),
    api: (api) => api('thread', { key: JOB_THREAD, limit: 100 }),
    page: (page) => page(`/threads/${JOB_THREAD}`, 'section[aria-label="Jobs"]'),
  },
  {
    name: 'start a job',
    grows: 'jobs',
    cli: (cli) =>
      cli(`chat manager --thread jobs --tenant ${tenant} --no-worker`, 'cli: call research 1 times\n'),
    client: (client) => startJob(client, 'client'),
    route: (route) => postMessage(route, 'jobs', 'route: call research 1 times'),
    settle: waitForNotice,
  },
];

const WORKSPACES = [
  {
    name: 'upload and edit a folder',
    grows: 'files',
    cli: (cli) => cli('run edit --name cli --repo ./repo --no-worker'),
    async client(client, { folder }) {
      const task = await client.start('edit', { name: 'client', repo: localFolder(join(folder, 'repo')) });
      return task.result();
    },
  },
  {
    name: 'show the changes of a folder',
    grows: 'files',
    cli: (cli) => cli('files edited --patch'),
    client: async (client) => (await client.task('edited').files()).patch(),
    api: (api, { version }) => api('folderChanges', { version }),
    page: (page) =>
      page('/tasks/edited?step=coder', '.folder-changes figure', 'summary:has-text("Folder,"):visible'),
  },
  {
    name: 'apply the changes of a folder',
    grows: 'files',
    cli: (cli) => cli('files edited --apply ./copy-cli'),
    client: async (client, { folder }) =>
      (await client.task('edited').files()).apply(join(folder, 'copy-client')),
  },
];

const HOOKS = [
  {
    name: 'call onQuestion for each approval',
    grows: 'approvals',
    async client(client, { folder, size }) {
      await client.start('approve', { name: 'hooks', size }, { id: 'hooks' });
      await waitForHooks(folder, 'hooks', size);
    },
  },
];

const EXTENDED_FEATURES = [...QUESTIONS, ...BUDGETS, ...JOBS, ...WORKSPACES, ...HOOKS];

module.exports = { EXTENDED_FEATURES };
