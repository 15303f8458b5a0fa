// Measures how fast the page shows large tasks, in a real browser, and how fast it reacts. The data is synthetic.
const { chromium } = require('playwright-core');
const { servePage } = require('../dist/features/workbench/server/serve-page');
const { TaskSearch } = require('../dist/features/workbench/server/task-search');
const { findBrowser } = require('../scripts/find-browser');
const { printTable, summary } = require('./measure');

const MEGABYTE = 1024 * 1024;
const BEGAN = Date.UTC(2026, 0, 31, 12);
const TASKS = 10_000;
/** Number of events and steps of each task. */
const SIZES = { small: [200, 20], long: [50_000, 100], wide: [5000, 1000], both: [50_000, 1000] };

async function run({ quick }) {
  const executablePath = findBrowser();
  if (executablePath === undefined) throw new Error('This benchmark needs Chromium or Chrome on PATH.');
  const server = await servePage(fakeApi());
  const browser = await chromium.launch({
    executablePath,
    args: [
      '--disable-quic',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
  try {
    const rounds = quick ? 10 : 50;
    const results = [];
    for (const name of Object.keys(SIZES)) results.push(await measureTask(browser, server, name, rounds));
    results.push(await measureList(browser, server, rounds));
    printTable([
      ['page of', 'shown after ms', 'slider p50 ms', 'max', 'search p50 ms', 'max', 'heap MB'],
      ...results.map(({ what, shown, slider, search, heap }) => [
        what,
        ...[shown, slider?.p50, slider?.max, search.p50, search.max, heap].map(
          (one) => one?.toFixed(0) ?? '',
        ),
      ]),
    ]);
    return { results };
  } finally {
    await browser.close();
    await server.close();
  }
}

async function measureTask(browser, server, name, rounds) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  const [events, steps] = SIZES[name];
  const began = performance.now();
  await page.goto(server.link(name));
  await page.getByText(`event ${events} of ${events}`).waitFor();
  const shown = performance.now() - began;
  const moments = Array.from({ length: rounds }, (_, round) =>
    Math.floor((((round * 7919) % 1000) / 1000) * events),
  );
  const slider = summary(await page.evaluate(inputs, ['input[type=range]', moments]));
  const words = Array.from({ length: rounds }, (_, round) => `step-${round + 1}`);
  const search = summary(await page.evaluate(inputs, ['.log input', words]));
  const heap = await heapOf(page);
  await page.close();
  return { what: `${events} events, ${steps} steps`, shown, slider, search, heap };
}

async function measureList(browser, server, rounds) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  const began = performance.now();
  await page.goto(server.link());
  await page.locator('.task-row').first().waitFor();
  const shown = performance.now() - began;
  const times = [];
  for (let round = 0; round < rounds; round += 1) {
    const goal = `Explain the number ${round * 199}`;
    const start = performance.now();
    await page.getByLabel('Search tasks').fill(`${goal}.`);
    await page.locator('.task-row').first().getByText(goal).waitFor();
    times.push(performance.now() - start);
  }
  const heap = await heapOf(page);
  await page.close();
  return { what: `${TASKS} tasks`, shown, search: summary(times), heap };
}

/** Enters values, and returns the ms until the page has painted each of them. Runs in the browser. */
async function inputs([selector, values]) {
  const input = document.querySelector(selector);
  const times = [];
  for (const value of values) {
    const began = performance.now();
    input.value = value;
    input.dispatchEvent(new Event('input', { bubbles: true }));
    await new Promise((painted) => {
      requestAnimationFrame(() => {
        const { port1, port2 } = new MessageChannel();
        port1.addEventListener('message', painted);
        port1.start();
        port2.postMessage(null);
      });
    });
    times.push(performance.now() - began);
  }
  return times;
}

/** Returns the used memory of the page's scripts in MB, without garbage. */
async function heapOf(page) {
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  return usedSize / MEGABYTE;
}

function fakeApi() {
  const tasks = Array.from({ length: TASKS }, (_, index) => ({
    id: `task-${index}`,
    runId: 'run',
    kind: 'task',
    goal: `Explain the number ${index}.`,
    status: 'completed',
    startedAt: BEGAN - index * 60_000,
    endedAt: BEGAN - index * 60_000 + 5000,
  }));
  const search = new TaskSearch(
    {},
    {
      async *list({ limit }) {
        for (const task of tasks.slice(0, limit)) yield { tasks: [{ summary: task }], workflows: 1 };
      },
    },
  );
  return {
    team: async () => ({ cadre: 'press', version: '', user: '', forms: [] }),
    waiting: async () => 0,
    calls: async () => [],
    tasks: (request) => search.find(request),
    task: async ({ id }) => ({ family: { id, status: 'running', children: [] } }),
    async *feed({ id }) {
      const events = eventsOf(...SIZES[id]);
      for (let from = 0; from < events.length; from += 500) {
        yield { kind: 'events', events: events.slice(from, from + 500) };
      }
      yield { kind: 'ended' };
    },
  };
}

/** Returns the log of a task whose steps are retried until the log has `count` events. */
function eventsOf(count, stepCount) {
  const steps = Array.from({ length: stepCount }, (_, index) => ({
    id: `step-${index + 1}`,
    agent: `agent-${index % 7}`,
    instruction: `Do part ${index + 1}`,
    needs: index < 10 ? [] : [`step-${index - 9}`],
    input: { part: index },
  }));
  const events = [
    { type: 'taskStarted', root: 'root', goal: 'a large task' },
    { type: 'planned', plan: { steps }, policies: {}, by: 'planner', term: 1 },
  ];
  for (let index = 0; events.length < count; index += 1) {
    const { id: step, agent } = steps[index % stepCount];
    // Each step is scheduled and handed back, and completes the last time.
    const isLast = count - events.length <= 2 * stepCount;
    events.push({ type: 'stepScheduled', step, agent, term: 1 });
    events.push(
      isLast
        ? { type: 'stepCompleted', step, output: { value: `what ${step} found. `.repeat(10) } }
        : { type: 'stepHandedBack', step },
    );
  }
  return events.map((event, index) => ({
    ...event,
    number: index + 1,
    time: BEGAN + index * 100,
    actor: event.agent ?? 'task',
    eventId: index + 1,
    runId: 'run',
  }));
}

module.exports = { run };
