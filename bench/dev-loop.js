// Measures the time from saving a prompt under `cadre dev` to the first answer that uses it, in an open thread.
// The message is sent right after the save, and again if its answer has the old prompt. The model answers at once.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { mkdirSync, symlinkSync, writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { setTimeout } = require('node:timers/promises');
const { ScriptedModel } = require('../dist/testing');
const { printTable, summary } = require('./measure');
const { withServer } = require('./stack');

/** Time in ms between an answer and the next save, in which a developer reads and types. */
const PAUSE = 3000;

const formatConfig = (cadre) => `import { defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';
import { instructions } from './prompt';

const find = { description: 'Finds an order', input: z.object({ id: z.string() }), effect: 'read', run: () => 'A lamp' };
const support = modelAgent({ name: 'support', description: 'Helps', model: 'openai/gpt-6-luna', instructions, tools: { find } });
export default defineTeam({ cadre: '${cadre}', agents: [support] });
`;

/** Runs the `cadre dev` of the package in `build`, in a new project. */
async function startProject(cadre, build, { address, folder }, model) {
  const project = join(folder, cadre);
  mkdirSync(join(project, 'node_modules'), { recursive: true });
  symlinkSync(build, join(project, 'node_modules', 'cadre'));
  symlinkSync(join(build, 'node_modules', 'zod'), join(project, 'node_modules', 'zod'));
  const save = (prompt) =>
    writeFileSync(join(project, 'prompt.ts'), `export const instructions: string = '${prompt}';`);
  save('First prompt.');
  writeFileSync(join(project, 'cadre.config.ts'), formatConfig(cadre));
  const variables = { CADRE_DATA: join(folder, 'data'), OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' };
  const artifacts = require(join(build, 'dist/storage/open-artifacts')).openArtifacts({
    ...process.env,
    ...variables,
  });
  const client = await require(join(build, 'dist/assembly/cadre-client')).CadreClient.connect({
    address,
    cadre,
    artifacts,
  });
  const dev = spawn(process.execPath, [join(build, 'dist/cli/main.js'), 'dev', '--address', address], {
    cwd: project,
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(dev, 'exit');
  const thread = client.thread(cadre, { agent: 'support' });
  return {
    name: `${cadre} build`,
    save,
    ask: async () => JSON.stringify(await (await thread.send('Hello')).result()),
    times: [],
    outdated: 0,
    async stop() {
      dev.kill('SIGINT');
      await Promise.all([ended, client.close()]);
    },
  };
}

async function measure(project, prompt) {
  const began = performance.now();
  project.save(prompt);
  while (!(await project.ask()).includes(prompt)) project.outdated += 1;
  project.times.push(Math.round(performance.now() - began));
}

/** The builds take turns, so that other work on the machine affects them equally. */
function run({ quick, against }) {
  const builds = { this: join(__dirname, '..'), ...(against && { other: resolve(against) }) };
  return withServer({}, async (server) => {
    const model = await ScriptedModel.start(({ system }) => system);
    const projects = [];
    try {
      for (const [name, build] of Object.entries(builds))
        projects.push(await startProject(name, build, server, model));
      await Promise.all(projects.map((project) => project.ask()));
      for (let round = 0; round < (quick ? 3 : 5); round += 1)
        for (const project of projects) {
          await setTimeout(PAUSE);
          await measure(project, `Prompt ${round}.`);
        }
      return report(projects);
    } finally {
      await Promise.all(projects.map((project) => project.stop()));
      await model.close();
    }
  });
}

function report(projects) {
  const results = projects.map(({ name, times, outdated }) => ({ name, times, outdated, ...summary(times) }));
  printTable([
    ['from save to answer', 'saves', 'min ms', 'p50 ms', 'max ms', 'answers with the old prompt'],
    ...results.map(({ name, times, min, p50, max, outdated }) => [
      name,
      times.length,
      min,
      p50,
      max,
      outdated,
    ]),
  ]);
  return results;
}

module.exports = { run };
