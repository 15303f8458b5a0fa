// Temporal's Web UI shows users' text as text.
import { z } from 'zod';
import { defineAgent } from '../../../src';
import { electionDetails } from '../../../src/core/election/details';
import { lockDetails, lockSummary } from '../../../src/core/saga/lock';
import { asCode, escaped } from '../../../src/core/text/details-text';
import { freePort } from '../../../examples/fleet/s3-server';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const LINKS = '\\[a\\](/b) ![c](/d.png) [e](/f) http://127.0.0.1/g';
const asker = defineAgent({
  name: 'asker',
  description: 'Asks',
  input: z.unknown(),
  output: z.unknown(),
  act: (_, { ask }) => ask({ name: 'check', question: LINKS }),
});

let cadre: ServerCadre;
let uiPort: number;
beforeAll(async () => {
  uiPort = await freePort();
  cadre = await startServerCadre([asker], { uiPort });
});
afterAll(() => cadre.close());

/** Returns the HTML that the Web UI puts into its frame for a summary or for details. */
async function render(markdown: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${uiPort}/render?content=${encodeURIComponent(markdown)}`);
  return /<main>(.*)<\/main>/s.exec(await response.text())?.[1]?.trim() ?? 'no content';
}

const toHtml = (text: string) =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

test('the Web UI makes links of text that is not escaped', async () => {
  expect(await render(LINKS)).toContain('<a ');
});

test.each([
  LINKS,
  '# Heading',
  '- item',
  '1. item',
  '> quote',
  '*a* __b__ ~~c~~ `d` | <b>e</b>',
  'from $5 to $6 &lt; more',
  'mailto:ada@example.com www.example.com',
  'C:\\temp\\',
])('%s stays text', async (text) => {
  expect(await render(escaped(text))).toBe(`<p>${toHtml(text)}</p>`);
});

test('no summary or details of a task, a lock or an election have a link or an image', async () => {
  const steps = [{ id: 'ask', agent: 'asker', instruction: LINKS }];
  const task = await cadre.client.start({ goal: LINKS, plan: { steps } });
  await until(async () => (await task.describe()).state.phase.kind === 'awaitingAnswer');
  const workflow = cadre.client.temporal.workflow.getHandle(task.id);
  const lock = { key: LINKS, holder: { workflowId: LINKS }, since: 0 } as never;
  const texts = [
    await (await workflow.describe()).staticSummary(),
    (await workflow.query<{ currentDetails: string }>('__temporal_workflow_metadata')).currentDetails,
    lockSummary(lock),
    lockDetails(lock),
    electionDetails({ term: 1, leader: { identity: LINKS, since: 0 }, past: [] } as never),
    asCode(`cadre answer \` ${LINKS}`),
  ];
  for (const text of texts) {
    const html = await render(text ?? '');
    expect(html).toContain(LINKS);
    expect(html).not.toMatch(/<(a|img) /);
  }
});
