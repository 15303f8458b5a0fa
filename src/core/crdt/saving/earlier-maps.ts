/** Finds the maps whose rows have saved before a step made its changes. */
import { callStep, callerState, callersOf } from '../../delegation/call-tree';
import type { TaskState } from '../../event-log/state';
import type { CallOrigin } from '../../delegation/types';

/** Returns a function that lists the maps below a step, and those whose results a caller above it had before its call. */
export function indexEarlierMaps(state: TaskState): (step: string) => string[] {
  const maps = Object.keys(state.rowSaves ?? {}).map((id) => ({ id, places: findDeliveries(state, id) }));
  return (step) => {
    if (maps.length === 0) return [];
    const calls = listCalls(state, step).map(([, call]) => call);
    const earlier = maps.filter(
      ({ places }) => places.has(step) || calls.some(({ by, after }) => after > (places.get(by) ?? Infinity)),
    );
    return earlier.map(({ id }) => id);
  };
}

/** Returns for each caller above `map` the number of results that it got before the one that includes the map. */
function findDeliveries(state: TaskState, map: string): Map<string, number> {
  const places = listCalls(state, map).map(([id, { by }]): [string, number] => {
    const place = callerState(state, by)?.delivered.findIndex(({ step }) => step === id) ?? -1;
    return [by, place < 0 ? Infinity : place];
  });
  return new Map(places);
}

function listCalls(state: TaskState, step: string): [id: string, call: CallOrigin][] {
  return [callStep(state, step), ...callersOf(state, step)].flatMap((one) =>
    one?.call === undefined ? [] : [[one.id, one.call] as [string, CallOrigin]],
  );
}
