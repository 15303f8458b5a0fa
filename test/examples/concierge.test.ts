// The README's first agent, with a scripted model and a booking service.
import { defineTask, defineTeam } from 'cadre';
import { ScriptedModel, type ScriptedReply, type ScriptedRequest, callTask } from 'cadre/testing';
import { z } from 'zod';
import { concierge } from '../../examples/trip/concierge';
import { BookingService } from '../real/booking-service';

const CITIES = ['Rome', 'Venice'];

function bookEachCity({ turn }: ScriptedRequest): ScriptedReply {
  if (turn > 1) return 'Both hotels are booked.';
  return { kind: 'answer', toolCalls: CITIES.map((city) => ({ name: 'bookHotel', input: { city } })) };
}

const trip = defineTask({
  name: 'trip',
  description: 'Books the hotels of a trip',
  input: z.object({ fails: z.boolean() }),
  async run({ fails }, { call }) {
    const answer = await call(concierge, CITIES.join(' and '));
    if (fails) throw new Error('The payment was declined');
    return answer;
  },
});
const config = defineTeam({ cadre: 'travel', agents: [concierge], tasks: [trip] });

let model: ScriptedModel;
let service: BookingService;

beforeEach(async () => {
  [model, service] = await Promise.all([ScriptedModel.start(bookEachCity), BookingService.start()]);
  Object.assign(process.env, {
    CADRE_MODEL: 'openai/gpt-6-luna',
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'any',
    TRAVEL_API: service.url,
  });
});

afterEach(async () => {
  await Promise.all([model.close(), service.close()]);
});

test('the agent books a hotel in each city', async () => {
  expect(await callTask('trip', { fails: false }, { config, full: true })).toBe('Both hotels are booked.');
  expect([...service.bookings.values()]).toEqual(
    CITIES.map((city) => ({ what: 'hotel', city, isUndone: false })),
  );
});

test('the hotels are cancelled if the task fails', async () => {
  await expect(callTask('trip', { fails: true }, { config, full: true })).rejects.toThrow('declined');
  expect([...service.bookings.values()]).toEqual(
    CITIES.map((city) => ({ what: 'hotel', city, isUndone: true })),
  );
});
