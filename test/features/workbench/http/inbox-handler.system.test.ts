// A mounted inbox with two tenants, with a real server, worker and browser.
import type { Page } from 'playwright-core';
import type { QuestionCard } from '../../../../src/core/cards/card';
import { RESOLVE_UPDATE } from '../../../../src/core/naming/names';
import { inboxHandler } from '../../../../src/entries/http';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import {
  bank,
  post,
  client,
  errors,
  handle,
  makeCall,
  notified,
  otherHandler,
  startWaiting,
  toAnswer,
  url,
  waitForCard,
} from './inbox-stage';

const listTasks = async (user: string) =>
  (await post(user, 'inbox', {})).cards?.map(({ task }) => task).sort();
const isOpen = async (card: QuestionCard) =>
  (await client.cards(card.task)).some(({ since }) => since === card.since);
const readEvents = (id: string) => Array.fromAsync(client.task(id).events());

describe('access', () => {
  let acme: QuestionCard;
  let bolt: QuestionCard;
  let plain: QuestionCard;
  beforeAll(async () => {
    [acme, bolt, plain] = await Promise.all([
      startWaiting('pay', 'of-acme', 'acme'),
      startWaiting('pay', 'of-bolt', 'bolt'),
      startWaiting('pay', 'of-none'),
    ]);
    await until(async () => (await client.inbox()).length === 3);
  });
  afterAll(() => Promise.all([acme, bolt, plain].map((card) => client.answer(card, 'no'))));

  test('an inbox without authorize is refused', () => {
    expect(() => inboxHandler({} as never)).toThrow('`authorize` of inboxHandler');
  });

  test('a person whom authorize refuses gets neither the page nor a card', async () => {
    expect((await handle(new Request(url))).headers.get('location')).toMatch(/\/login$/);
    expect((await handle(new Request(url, { headers: { cookie: 'user=eve' } }))).status).toBe(403);
    for (const headers of [{}, { cookie: '' }]) {
      expect(await post('eve', 'inbox', {}, headers)).toEqual({ status: 403, error: expect.anything() });
      expect(await post('eve', 'answer', toAnswer(acme, 'yes'), headers)).toMatchObject({ status: 403 });
    }
  });

  test('a text as the list of tenants allows nothing', async () => {
    const authorize = () => ({ name: 'ann', tenants: 'acme-east' as never });
    const handler = inboxHandler({ authorize, client: () => client, onError: (error) => errors.push(error) });
    expect((await handler(makeCall('ann', 'cards', { id: acme.task }))).status).toBe(500);
    expect(errors.splice(0)).toMatchObject([{ type: 'ConfigInvalid' }]);
  });

  test('each person lists only their tenants, and tasks without one need their own permission', async () => {
    const lists = await Promise.all(['ann', 'bob', 'all', 'own'].map(listTasks));
    expect(lists).toEqual([['of-acme'], ['of-bolt'], ['of-acme', 'of-bolt'], ['of-none']]);
  });

  test('the history decides if the list does not show a tenant, as for tasks of 0.8.0', async () => {
    const { workflowService } = client.temporal;
    const list = workflowService.listWorkflowExecutions.bind(workflowService);
    const withoutTenants = async (request: never) => {
      const page = await list(request);
      for (const { memo } of page.executions)
        for (const field of ['waitingTenant', 'cadreStart']) delete memo?.fields?.[field];
      return page;
    };
    const spy = jest
      .spyOn(workflowService, 'listWorkflowExecutions')
      .mockImplementation(withoutTenants as never);
    expect(await listTasks('bob')).toEqual(['of-bolt']);
    spy.mockRestore();
  });

  test("another tenant's task looks like one that does not exist, and takes no answer", async () => {
    const missing = await post('ann', 'cards', { id: 'nothing' });
    expect(missing.status).toBe(404);
    for (const card of [bolt, plain]) {
      expect(await post('ann', 'cards', { id: card.task, step: card.step })).toEqual(missing);
      expect(await post('ann', 'answer', toAnswer(card, 'yes'))).toEqual(missing);
      expect(await isOpen(card)).toBe(true);
    }
  });

  test("the inbox of another team does not show this team's task", async () => {
    expect((await otherHandler(makeCall('ann', 'cards', { id: acme.task }))).status).toBe(404);
  });

  test.each([
    [{ 'sec-fetch-site': 'cross-site' }, 403],
    [{ 'sec-fetch-site': 'same-site' }, 403],
    [{ origin: 'http://other.example' }, 403],
    [{ origin: 'null' }, 403],
    [{ 'content-type': 'text/plain' }, 415],
  ])('another site cannot send an answer: %j', async (headers, status) => {
    expect(await post('ann', 'answer', toAnswer(acme, 'yes'), headers)).toMatchObject({ status });
    expect(await isOpen(acme)).toBe(true);
  });

  test('the other functions and files of the workbench do not exist', async () => {
    for (const name of ['stored', 'task', 'cancel', 'folderChanges', 'constructor'])
      expect(await post('all', name, { id: acme.task })).toMatchObject({ status: 404 });
    const file = await handle(new Request(`${url}?file=../page.js`, { headers: { cookie: 'user=ann' } }));
    expect(file.status).toBe(404);
  });

  test('an answer with another hash is refused', async () => {
    const refused = await post('ann', 'answer', toAnswer({ ...acme, hash: bolt.hash }, 'yes'));
    expect([refused.status, await isOpen(acme)]).toEqual([409, true]);
  });
});

test('the log has the person from authorize, and the loser of two answers learns who decided', async () => {
  const card = await startWaiting('pay', 'race', 'acme');
  const [ann, amy] = await Promise.all([
    post('ann', 'answer', { ...toAnswer(card, 'yes'), by: 'boss' }),
    post('amy', 'answer', { ...toAnswer(card, 'yes'), by: 'boss' }),
  ]);
  const [winner, loser] = ann.status === 200 ? ['ann', amy] : ['amy', ann];
  expect(loser).toMatchObject({ status: 409, error: { message: `${winner} has already answered "yes"` } });
  await client.task('race').result();
  expect((await readEvents('race')).filter(({ type }) => type === 'approvalAnswered')).toMatchObject([
    { by: winner },
  ]);
  expect(bank.filter((entry) => entry.includes('race'))).toHaveLength(1);
});

test("the card of a fork's second payment shows the first one", async () => {
  const first = await startWaiting('pay', 'twice', 'acme');
  await client.answer(first, 'yes');
  const result = await client.task('twice').result();
  const asked = (await readEvents('twice')).find(({ type }) => type === 'approvalRequested');
  await client.fork('twice', { at: { number: asked?.number ?? 0 } });
  const second = await waitForCard('twice.fork-1');
  expect([first.warnings, second.hash]).toEqual([[], first.hash]);
  expect(second.warnings.join(' ')).toMatch(/a second run of the task twice.*it runs a second time/);
  expect(second.earlierCalls).toMatchObject([
    { name: 'payer', result, originalTask: 'twice', isEqual: true },
  ]);
  await client.answer(second, 'no');
});

test('a failed undo names its call, and an answer to an earlier failure is refused', async () => {
  const first = await startWaiting('ship', 'parked', 'acme');
  expect(first).toMatchObject({
    title: 'payer cannot be undone',
    details: [{ value: { order: 'parked' } }, { label: 'Result of payer' }, { label: 'Error of the undo' }],
  });
  expect(await post('ann', 'answer', toAnswer(first, 'skip'))).toMatchObject({ status: 400 });
  expect(await post('ann', 'answer', toAnswer(first, 'retry'))).toEqual({ status: 200 });
  const second = await waitForCard('parked', first);
  const late = await post('amy', 'answer', toAnswer(first, 'skip', 'by hand'));
  expect(late.error?.message).toMatch(/^ann has already answered "retry". The step now waits again/);
  // The workflow itself refuses a decision that a later failure has overtaken.
  const overtaken = { step: first.step, how: 'skip', note: 'by hand', hash: first.hash } as const;
  await expect(client.task('parked').update(RESOLVE_UPDATE, overtaken)).rejects.toThrow('was parked again');
  await post('amy', 'answer', toAnswer(second, 'skip', 'by hand'));
  expect((await readEvents('parked')).filter(({ type }) => type === 'compensationResolved')).toMatchObject([
    { how: 'retry', by: 'ann' },
    { how: 'skip', by: 'amy', note: 'by hand' },
  ]);
});

(browserTest === test ? describe : describe.skip)('in a browser', () => {
  const open = useBrowser();
  const visit = async (user: string, link = ''): Promise<Page> => {
    const page = await open(new URL('/login', url).href, { expected: /status of 40[39]/ });
    await page.context().addCookies([{ name: 'user', value: user, url: new URL(url).origin }]);
    await page.goto(url + link);
    return page;
  };

  test('the link from onQuestion opens the card of a repeat, which a phone answers by keyboard', async () => {
    const card = await startWaiting('help', 'repeat', 'acme');
    await until(() => notified.some(({ task }) => task === 'repeat'));
    const sent = notified.find(({ task }) => task === 'repeat')?.card;
    expect([sent, card.advice.join()]).toEqual([card, expect.stringContaining('`repeatable: true`')]);
    expect((await post('ann', 'cards', { id: 'repeat' })).cards).toEqual([{ ...card, advice: [] }]);
    const page = await visit('ann', sent?.link);
    const shown = await page.getByRole('article').innerText();
    expect(shown).toMatch(
      /acme[^]*carla[^]*runs a second time[^]*A-17[^]*receipt \d+[^]*sendRefund does not run/,
    );
    await checkAccessible(page);
    await page.setViewportSize({ width: 360, height: 740 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    await page.getByLabel('Note').fill('Once is enough');
    for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
    await page.locator(':focus', { hasText: 'You have chosen "Refuse"' }).waitFor();
    await page.getByText('ann has already answered "no" (Once is enough)').waitFor();
    expect(bank.filter((entry) => entry === 'refund')).toHaveLength(1);
  });

  test('the list tells a person that another was first, and that they may not answer', async () => {
    const [card] = await Promise.all([
      startWaiting('pay', 'second', 'acme'),
      startWaiting('title', 'named', 'acme'),
    ]);
    await until(async () => (await listTasks('amy'))?.join() === 'named,second');
    const page = await visit('amy');
    await page.getByLabel('Answer', { exact: true }).fill('Mine');
    expect(await page.getByRole('button', { name: 'Send the answer' }).isDisabled()).toBe(true);
    // A poll must not remove the card before the click.
    await page.route(/call=inbox/, () => undefined);
    await client.answer(card, 'yes', { by: 'ann' });
    await page.getByRole('button', { name: 'Refuse' }).click();
    await page.getByText('Your answer did not count. ann has already answered "yes".').waitFor();
  });
});
