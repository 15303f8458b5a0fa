import { type ScriptedReply, callTask } from 'cadre/testing';
import race, { trucks } from '../../examples/patterns/race';
import workingLead from '../../examples/patterns/working-lead';
import type { TaskEvent } from '../../src/core/event-log/event';
import { modelOfFile } from '../models/scripted';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();

async function run(config: typeof race, input: object): Promise<{ result: unknown; events: string[] }> {
  const events: string[] = [];
  const onEvent = (event: TaskEvent): void =>
    void ('step' in event && typeof event.step === 'string' && events.push(`${event.type} ${event.step}`));
  const result = await callTask(config.tasks?.[0]?.name ?? '', input, { config, full: true, onEvent });
  return { result, events };
}

test('race: the slow broker is stopped and undone before the task ends its wait', async () => {
  const { result, events } = await run(race, { to: 'Oslo' });
  expect([result, [...trucks.values()]]).toEqual(['The truck of swift is on its way', ['swift: Oslo']]);
  const order = ['stepStopped steady', 'compensated steady', 'stepCompleted sleep'];
  expect(events.filter((event) => order.includes(event))).toEqual(order);
});

test('working lead: a follow-up ends while a slow study runs, and the lead then stops that study', async () => {
  const decisions = [
    { start: ['spain', 'mars'], stop: [], report: '' },
    { start: ['madrid'], stop: [], report: '' },
    { start: [], stop: ['mars'], report: 'Open in Madrid' },
  ];
  model.becomes(({ system, messages }): ScriptedReply => {
    const answers = messages.filter(({ role }) => role === 'assistant').length;
    if (system.includes('List the topics')) return { kind: 'answer', output: decisions[answers] };
    return messages[0]?.text.includes('mars') ? { kind: 'answer', text: 'Dust', latency: 600_000 } : 'Sunny';
  });
  const { result, events } = await run(workingLead, { question: 'Where do we open a shop?' });
  expect(result).toBe('Open in Madrid');
  const order = ['stepCompleted analyst', 'stepCompleted analyst-3', 'stepStopped analyst-2'];
  expect(events.filter((event) => order.includes(event))).toEqual(order);
});
