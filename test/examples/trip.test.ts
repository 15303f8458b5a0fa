// The README's team with a scripted copy of the small model in `test/real/trip.real.test.ts`.
import { ScriptedModel, type ScriptedRequest, type ScriptedReply, callTask } from 'cadre/testing';
import config from '../../examples/trip/cadre.config';
import { BookingService } from '../real/booking-service';

const BOOKERS = ['flight', 'hotel', 'car'];
const CALL_AS_TEXT = '<tool_call>[{"name": "flight", "arguments": {"city": "Venice"}}]</tool_call>';

/** Books everything at once for as long as it has tools, and then writes a call as text. */
function repeatCalls({ tools }: ScriptedRequest): ScriptedReply {
  if (tools.length === 0) return CALL_AS_TEXT;
  return { kind: 'answer', toolCalls: BOOKERS.map((name) => ({ name, input: { city: 'Venice' } })) };
}

test('a trip completes if the model repeats its three bookings until it is cut off', async () => {
  const [model, service] = await Promise.all([ScriptedModel.start(repeatCalls), BookingService.start()]);
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', TRAVEL_API: service.url });
  try {
    expect(await callTask('trip', { city: 'Venice' }, { config, full: true })).toBe(CALL_AS_TEXT);
    const kept = [...service.bookings.values()].map(({ what, isUndone }) => (isUndone ? 'undone' : what));
    expect(kept.toSorted()).toEqual(BOOKERS.toSorted());
    expect([model.calls.length, model.recoveryChecks.length]).toEqual([7, 0]);
  } finally {
    await Promise.all([model.close(), service.close()]);
  }
});
