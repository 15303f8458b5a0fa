import { CadreError } from '../core/errors/failures';
import { RESERVED_ACTIVITIES } from '../core/naming/names';

type Activities = Readonly<Record<string, (...args: never[]) => unknown>>;

/**
 * Returns the functions among the exports of `own`, the module with the project's activities. Throws
 * ConfigInvalid if a function has the name of an agent or of one of Cadre's activities.
 */
export function ownActivities(
  own: object | undefined,
  cadres: Readonly<Record<string, unknown>>,
): Activities {
  const functions = Object.entries(own ?? {}).filter(([, value]) => typeof value === 'function');
  const taken = functions.map(([name]) => name).filter((name) => isTaken(name, cadres));
  if (taken.length > 0) {
    const names = taken.map((name) => `"${name}"`).join(', ');
    throw new CadreError(
      'ConfigInvalid',
      `Cadre or one of your agents already uses the activity name ${names}: rename your activity`,
    );
  }
  return Object.fromEntries(functions) as Activities;
}

function isTaken(name: string, cadres: Readonly<Record<string, unknown>>): boolean {
  return Object.hasOwn(cadres, name) || RESERVED_ACTIVITIES.includes(name);
}
