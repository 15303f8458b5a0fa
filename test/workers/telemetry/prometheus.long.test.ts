import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pickPort } from '../../../src/workers/local-server/ports';
import { step } from '../../support/agents';
import { ROOT, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { INSTALL_TIMEOUT, installPrometheus, run } from '../../support/stack/install';
import { SECRET, metricsUrl, modelEnvironment, startModel, writeTeam } from './team';

const RULES = join(ROOT, 'monitoring', 'alerts.yml');

let programs: Awaited<ReturnType<typeof installPrometheus>>;

beforeAll(async () => {
  programs = await installPrometheus();
}, INSTALL_TIMEOUT);

test('promtool accepts the rules, and each alert fires only for its problem', async () => {
  expect((await run(programs.promtool, ['check', 'rules', RULES])).stdout).toContain('6 rules found');
  expect(
    (await run(programs.promtool, ['test', 'rules', join(__dirname, 'alerts.test.yml')])).stdout,
  ).toContain('SUCCESS');
});

test('Prometheus scrapes two workers, finds each metric of the rules, and fires for a failed compensation', async () => {
  const [stage, model, port] = await Promise.all([CliStage.start(), startModel(), pickPort([])]);
  try {
    writeTeam(stage.folder);
    const workers = [1, 2].map(() =>
      stage.start(['worker', '--metrics', '127.0.0.1:0'], modelEnvironment(model)),
    );
    const urls = await Promise.all(workers.map(metricsUrl));
    const config = {
      global: { scrape_interval: '2s', evaluation_interval: '1s' },
      rule_files: [RULES],
      scrape_configs: [
        { job_name: 'cadre', static_configs: [{ targets: urls.map((url) => new URL(url).host) }] },
      ],
    };
    const file = stage.folder.write('prometheus.yml', JSON.stringify(config));
    const flags = [
      `--config.file=${file}`,
      '--storage.tsdb.path=metrics',
      `--web.listen-address=127.0.0.1:${port}`,
    ];
    await stage.spawn(programs.prometheus, flags).says(/ready to receive web requests/);
    const valueOf = async (query: string): Promise<number> => {
      const response = await fetch(
        `http://127.0.0.1:${port}/api/v1/query?${new URLSearchParams({ query }).toString()}`,
      );
      const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
      return Number(data.result[0]?.value[1]);
    };
    const client = await stage.client();
    await Promise.all([1, 2, 3].map(async () => (await client.start('support', { text: SECRET })).result()));
    await client.start({ goal: 'call', plan: { steps: [step('call', 'down')] } });
    await client.start('trap', SECRET);
    await until(async () => (await valueOf('sum(up)')) === 2);
    await until(async () => (await valueOf('sum(cadre_model_tokens_total)')) === 6600);
    await until(
      async () => (await valueOf('ALERTS{alertname="CadreCompensationFailed",alertstate="firing"}')) === 1,
    );
    await until(async () => (await valueOf('ALERTS{alertname="CadreBreakerOpen"}')) === 1);
    for (const [name] of readFileSync(RULES, 'utf8').matchAll(/\b(cadre|temporal)_\w+/g))
      await until(async () => (await valueOf(`count(${name})`)) > 0);
    const texts = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
    expect(texts.join()).toMatch(/^temporal_activity_schedule_to_start_latency_bucket.*le="0\.1"/m);
    expect(texts.join()).toMatch(/^cadre_step_duration_seconds_bucket.*le="600"/m);
    expect(texts.join()).not.toContain(SECRET);
  } finally {
    await stage.close();
    await model.close();
  }
}, 300_000);
