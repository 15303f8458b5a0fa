/**
 * The features, in the order in which they run. Each has a function per interface that offers it, and names the size that
 * `grows`. A function gets its interface, and the result of its team's fill with that `size`, the working `folder` and
 * the interface's name `by`. `settle` runs after each call, and is not measured.
 */
const { threadKey } = require('../../dist/core/thread/turn');
const { USER, repeat, runTask, runTurn } = require('./fill');

const { owner, tenant } = USER;
const LONG_THREAD = threadKey('default', 'cadre', 'long');

const followTask = (api, started) => api('feed', { id: JSON.parse(started).id, after: 0 });
const makeRows = (size) => Array.from({ length: size }, (_, row) => ({ name: `row-${row}`, size: 0 }));

/** Returns a feature that starts a task and waits for its result. `size` replaces the size of its work. */
function defineStart(name, grows, task, { size, ...scope } = {}) {
  const makeInput = (work) => ({
    name: `${task}-${scope.tenant ?? 'team'}-${work.by}`,
    size: size ?? work.size,
  });
  const flags = [
    scope.tenant === undefined ? '' : ` --tenant ${scope.tenant}`,
    scope.budget === undefined ? '' : ` --budget money=${scope.budget.money}`,
  ].join('');
  return {
    name,
    grows,
    cli: (cli, work) => cli(`run ${task} --input ${JSON.stringify(makeInput(work))} --no-worker${flags}`),
    client: async (client, work) => (await client.start(task, makeInput(work), scope)).result(),
    api: async (api, work) => followTask(api, await api('start', { task, input: makeInput(work), ...scope })),
  };
}

/** Returns a feature that opens a task. */
function defineShow(name, grows, id) {
  return {
    name,
    grows,
    cli: (cli) => cli(`show ${id}`),
    client: (client) => client.task(id).describe(),
    api: (api) => Promise.all([api('task', { id }), api('feed', { id, after: 0 })]),
    page: (page) => page(`/tasks/${id}`, 'text=/event (\\d+) of \\1/'),
  };
}

/** Returns a feature that lists everything that waits for a person. */
function defineInbox(name, grows) {
  return {
    name,
    grows,
    cli: (cli) => cli('inbox'),
    client: (client) => client.inbox(),
    api: (api) => api('inbox'),
    page: (page) => page('/inbox', '.question'),
    staff: (staff) => staff('inbox'),
    staffPage: (page) => page(''),
  };
}

/** Returns a feature that shows the cards of a task. */
function defineCards(name, grows, id) {
  return {
    name,
    grows,
    cli: (cli) => cli(`answer ${id}`),
    client: (client) => client.cards(id),
    api: (api) => api('cards', { id }),
    staff: (staff) => staff('cards', { id }),
    staffPage: (page) => page(`?task=${id}`),
  };
}

/** Sends the message `text` to a thread through the chat route. */
function postMessage(route, thread, text) {
  const message = { id: 'route', role: 'user', parts: [{ type: 'text', text }] };
  return route('/api/chat', { id: thread, trigger: 'submit-message', messages: [message] });
}

function makeAnswer({ task, step, since, hash }) {
  return { task, step, since, hash, answer: 'yes', by: '', note: '' };
}

const TEAM_READS = [
  {
    name: 'list the latest tasks',
    grows: 'tasks',
    cli: (cli) => cli('list --limit 50'),
    client: (client) => Array.fromAsync(client.list({ limit: 50 })),
    api: (api) => api('tasks', { limit: 50 }),
    page: (page) => page('/', '.task-row'),
  },
  {
    name: 'list 10 tasks of an agent',
    grows: 'tasks',
    cli: (cli) => cli('list --agent clerk --limit 10'),
    client: (client) => Array.fromAsync(client.list({ agent: 'clerk', limit: 10 })),
    api: (api) => api('tasks', { limit: 10, selection: { agent: 'clerk' } }),
  },
  {
    name: 'status',
    grows: 'waiting tasks',
    cli: (cli) => cli('status'),
    client: (client) => client.status(),
    api: (api) => Promise.all([api('status'), api('waiting')]),
  },
  {
    name: 'cost by tenant',
    grows: 'tasks',
    cli: (cli) => cli('cost --by tenant'),
    client: (client) => client.cost({ by: 'tenant' }),
    api: (api) => api('cost', { by: 'tenant' }),
  },
  defineInbox('inbox', 'waiting tasks'),
  {
    name: "read the team's knowledge",
    grows: 'entries',
    cli: (cli) => cli('knowledge'),
    client: (client) => client.knowledge.read(),
    api: (api) => api('knowledge'),
    page: (page) => page('/team', 'text=findings'),
  },
  {
    name: "read a tenant's knowledge",
    grows: 'entries',
    cli: (cli) => cli(`knowledge --tenant ${tenant}`),
    client: (client) => client.knowledge.tenant(tenant).read(),
    api: (api) => api('tenantKnowledge', { tenant }),
  },
];

const TASK_READS = [
  defineShow('show a task', 'steps', 'steps'),
  defineShow('show a board', 'notes', 'notes'),
  defineCards('cards of a task', 'approvals', 'approvals'),
  {
    name: 'log',
    grows: 'steps',
    cli: (cli) => cli('log steps'),
    client: (client) => Array.fromAsync(client.task('steps').events()),
    api: (api) => api('feed', { id: 'steps', after: 0 }),
  },
  {
    name: 'export',
    grows: 'steps',
    cli: (cli) => cli('export steps'),
    client: (client) => Array.fromAsync(client.export('steps')),
  },
  {
    name: 'timeline',
    grows: 'steps',
    cli: (cli) => cli('show steps --timeline'),
    client: (client) => client.task('steps').timeline(),
    api: (api) => api('timeline', { id: 'steps' }),
  },
  {
    name: 'calls of a step',
    grows: 'calls',
    cli: (cli) => cli('show calls --step reader --calls'),
    client: (client) => client.task('calls').calls('reader'),
    api: (api) => api('calls', { id: 'calls', step: 'reader' }),
  },
  {
    name: 'messages of the last call',
    grows: 'calls',
    cli: (cli) => cli('show calls --step reader --messages'),
    client: async (client) => (await client.task('calls').calls('reader', { messages: true })).at(-1),
    api: (api, { size }) => api('messages', { id: 'calls', step: 'reader', index: 2 * size + 1 }),
  },
];

const THREAD_READS = [
  {
    name: "10 threads of a tenant's user",
    grows: 'threads',
    cli: (cli) => cli(`list --owner ${owner} --tenant ${tenant} --limit 10`),
    client: (client) => client.threads({ ...USER, limit: 10 }),
  },
  {
    name: '10 threads of the team',
    grows: 'threads',
    api: (api) => api('threads', { limit: 10 }),
    page: (page) => page('/threads', 'a[href^="/threads/"]'),
  },
  {
    name: 'history of a chat',
    grows: 'turns',
    client: (client) => client.thread('long', USER).messages({ limit: 100 }),
    route: (route) => route('/history', { thread: 'long' }),
    api: (api) => api('thread', { key: LONG_THREAD, limit: 100 }),
    page: (page) => page(`/threads/${LONG_THREAD}`, '.assistant'),
  },
  {
    name: 'cost of a chat',
    grows: 'turns',
    cli: (cli) => cli('cost long'),
    client: (client) => client.thread('long', USER).cost(),
  },
];

const PREVIEWS = [
  {
    name: 'preview a fork',
    grows: 'steps',
    api: (api, { forkAt }) => api('forkPreview', { id: 'steps', number: forkAt }),
  },
  {
    name: 'preview the undo of a task',
    grows: 'steps',
    cli: (cli) => cli('undo steps'),
    client: (client) => client.task('steps').previewUndo(),
    api: (api) => api('undoPreview', { id: 'steps' }),
  },
  {
    name: 'preview the undo of a selection',
    grows: 'tasks',
    cli: (cli) => cli('undo --task refund'),
    client: (client) => client.previewUndo({ task: 'refund' }),
  },
  {
    name: 'preview the cancellation of a selection',
    grows: 'waiting tasks',
    cli: (cli) => cli('cancel --task approve'),
    client: (client) => client.previewCancel({ task: 'approve' }),
  },
  {
    name: 'preview a prune',
    grows: 'tasks',
    cli: (cli) => cli('prune --older-than 1s --keep-threads'),
    client: (client) => client.prune({ olderThan: '1s', keepThreads: true }),
  },
  {
    name: 'preview an erasure',
    grows: 'threads',
    cli: (cli) => cli(`erase --owner ${owner} --tenant globex`),
    client: (client) => client.erase({ owner, tenant: 'globex', preview: true }),
  },
];

const CHANGES = [
  {
    name: 'chat turn',
    grows: 'turns',
    cli: (cli) =>
      cli(`chat support --thread long --tenant ${tenant} --no-worker`, 'cli: call find 1 times\n'),
    client: (client) => runTurn(client, 'long', 'client'),
    route: (route) => postMessage(route, 'long', 'route: call find 1 times'),
  },
  {
    name: 'answer one approval',
    grows: 'approvals',
    cli: (cli, { questions: [{ step, hash }] }) => cli(`answer approvals ${step} yes --hash ${hash}`),
    client: (client, { questions: [, { step, hash }] }) =>
      client.task('approvals').answer(step, 'yes', { hash }),
    api: (api, { questions }) => api('answer', makeAnswer(questions[2])),
    staff: (staff, { questions }) => staff('answer', makeAnswer(questions[6])),
  },
  {
    name: 'stop one call',
    grows: 'approvals',
    cli: (cli, { questions }) => cli(`cancel approvals --step ${questions[3].step} --no-worker`),
    client: (client, { questions }) => client.task('approvals').cancel({ step: questions[4].step }),
    api: (api, { questions }) => api('cancel', { id: 'approvals', step: questions[5].step }),
  },
  defineStart('run a short task', 'tasks', 'refund', { size: 1 }),
  defineStart("look up a tenant's knowledge", 'entries', 'recall', { size: 1, tenant }),
  defineStart("add to the team's knowledge", 'entries', 'learn', { size: 1 }),
  defineStart("add to a tenant's knowledge", 'entries', 'learn', { size: 1, tenant }),
  defineStart('run a race', 'calls', 'race'),
  defineStart('post notes', 'notes', 'post'),
  defineStart('call MCP tools in one session', 'calls', 'read'),
  {
    name: 'open MCP sessions',
    grows: 'sessions',
    client: (client, { size }) => repeat(size, (index) => runTask(client, 'read', `session-${index}`, 1), 2),
  },
  {
    name: "run a model's writes",
    grows: 'calls',
    client: (client, { size }) => runTask(client, 'refund', 'writes', size),
  },
  defineStart('run a long task', 'steps', 'book'),
  {
    name: 'fork a task',
    grows: 'steps',
    cli: (cli, { forkAt }) => cli(`fork steps --at ${forkAt} --repeat-effects --no-worker`),
    async client(client, { forkAt }) {
      const { id } = await client.fork('steps', { at: { number: forkAt }, repeatEffects: true });
      return client.task(id).result();
    },
  },
  {
    name: 'undo a task',
    grows: 'steps',
    client: async (client) => (await client.task('steps').undo()).result(),
  },
  {
    name: 'run a batch',
    grows: 'rows',
    cli(cli, { size }) {
      const lines = makeRows(size).map((row) => `${JSON.stringify(row)}\n`);
      return cli('batch - --task find --id cli-rows --out rows.jsonl --no-worker', lines.join(''));
    },
    client: async (client, { size }) =>
      Array.fromAsync(await client.batch({ task: 'find', id: 'rows', rows: makeRows(size) })),
  },
];

const BATCH_READS = [
  {
    name: 'show a batch',
    grows: 'rows',
    cli: (cli) => cli('show rows'),
    client: async (client) => (await client.openBatch('rows')).status(),
    api: (api) => Promise.all([api('task', { id: 'rows' }), api('rows', { id: 'rows' })]),
    page: (page) => page('/tasks/rows', '.results tbody tr'),
  },
  {
    name: 'results of a batch',
    grows: 'rows',
    client: async (client) => Array.fromAsync(await client.openBatch('rows')),
    api: (api) => api('results', { id: 'rows', format: 'csv' }),
  },
];

const FEATURES = [...TEAM_READS, ...TASK_READS, ...THREAD_READS, ...PREVIEWS, ...CHANGES, ...BATCH_READS];

module.exports = { FEATURES, defineCards, defineInbox, defineStart, postMessage };
