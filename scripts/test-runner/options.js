/** One week. Node's timers cannot wait for 25 days. */
const MAX_MINUTES = 10_080;
/** The pattern that `npm run test:real` passes. */
const REAL_TESTS = 'test/real/';

/** Separates the options of `scripts/test.js` from the arguments for Jest. Throws if they do not fit together. */
function parseOptions(args) {
  const rest = args.flatMap((arg) => (arg.startsWith('--minutes=') ? arg.split('=') : [arg]));
  const take = (flag, length = 1) =>
    rest.includes(flag) ? rest.splice(rest.indexOf(flag), length) : undefined;
  const suite = ['long', 'system', 'shipped'].find((name) => take(`--${name}`)) ?? 'main';
  const limit = take('--minutes', 2);
  const keepsPasses = take('--keep-passes') !== undefined;
  const restarts = take('--restart') !== undefined;
  const soaks = take('--soak') !== undefined;
  const runsTrip = take('--trip') !== undefined;
  const minutes = limit && Number(limit[1]);
  if (limit !== undefined && !(minutes > 0 && minutes <= MAX_MINUTES))
    throw new Error(
      `Expected a number above 0 and up to ${MAX_MINUTES} after --minutes, got ${limit[1] ?? 'nothing'}.`,
    );
  if (keepsPasses && restarts)
    throw new Error('--keep-passes and --restart contradict each other. Pass one of them.');
  if ((limit !== undefined || keepsPasses || restarts) && rest.length > 0)
    throw new Error(
      `--minutes, --keep-passes and --restart apply only to a whole suite, without other arguments. Remove ${rest.join(' ')}.`,
    );
  if (runsTrip && !rest.includes(REAL_TESTS))
    throw new Error('--trip needs a real model. Run npm run test:real -- --trip.');
  const jestArgs = rest.map((arg) => (runsTrip && arg === REAL_TESTS ? `${REAL_TESTS}trip` : arg));
  return { suite, minutes, keepsPasses, restarts, soaks, runsTrip, jestArgs };
}

module.exports = { parseOptions };
