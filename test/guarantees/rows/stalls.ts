import { type Guarantee, step } from './guarantee';
import { NO_MAP, continuesMap } from './maps';
import { savesAfterFault } from './memory';
import { NO_QUEUE, keepsOrder } from './queues';
import { NO_SHARING, sharesAfterFault } from './sharing';
import { returnsPermit } from './throttles';
import { continuesCommand } from './workspaces';

const except = { call: '`callTask` runs in the process of its caller, without a server or a shared store.' };
const NO_FREEZE = {
  ...except,
  lambda: 'Not tested, because the emulator cannot freeze a running invocation.',
};

/** Lets the stall happen while the provider works on an answer. */
const paysOnce: Guarantee['scenario'] = async ({ start, service, fault }) => {
  service.reply('b call 1', 'hold');
  const run = await start([step('a', 'booker'), step('b', 'writer')]);
  await service.received('b call 1');
  await fault();
  expect(await run.outcome()).toEqual({ result: 'written' });
  expect(service.log).toEqual(['a act', 'b call 1', 'b tool', 'b call 2']);
};

export const STALLS: readonly Guarantee[] = [
  {
    name: 'Paused server',
    claim: 'If Temporal does not answer for 8 s, an open model call continues and is paid once.',
    stall: 'paused server',
    except,
    scenario: paysOnce,
  },
  {
    name: 'Store outage',
    claim:
      'An answer that arrives while the store is down for 25 s is kept and paid once. Nothing is undone.',
    stall: 'store outage',
    except,
    scenario: paysOnce,
  },
  {
    name: 'Frozen worker',
    claim: 'Another worker continues the step. The retries that the frozen worker takes use up no attempt.',
    stall: 'frozen worker',
    except: NO_FREEZE,
    async scenario({ start, service, fault }) {
      service.reply('b receipt', 'hang', 'fail');
      const run = await start([step('a', 'booker'), step('b', 'payer')]);
      await service.received('b receipt');
      await fault();
      expect(await run.outcome()).toEqual({ result: 'paid' });
      expect(service.log).toEqual(['a act', 'b charge', 'b receipt', 'b receipt', 'b receipt']);
    },
  },
  {
    name: 'Workspace of a frozen worker',
    claim: 'Another worker has the files that the model last saw. The frozen command changes them once.',
    stall: 'frozen worker',
    except: NO_FREEZE,
    scenario: continuesCommand,
  },
  {
    name: 'Shared knowledge of a frozen worker',
    claim: "Another worker sees the same knowledge. The frozen tool's change counts once.",
    stall: 'frozen worker',
    except: { ...NO_FREEZE, ...NO_SHARING },
    scenario: sharesAfterFault,
  },
  {
    name: 'Memory of a frozen worker',
    claim: 'Another worker continues the step. Each change to the memory is saved once.',
    stall: 'frozen worker',
    except: NO_FREEZE,
    scenario: savesAfterFault,
  },
  {
    name: 'Throttle of a frozen worker',
    claim: "The frozen worker's permit returns. Its step and the waiting step complete.",
    stall: 'frozen worker',
    except: NO_FREEZE,
    scenario: returnsPermit,
  },
  {
    name: 'Map of a frozen worker',
    claim: 'Another worker continues the map. It repeats no ended row and no effect of `once`.',
    stall: 'frozen worker',
    except: { ...NO_MAP, ...NO_FREEZE },
    scenario: continuesMap,
  },
  {
    name: 'Queue of a frozen worker',
    claim: 'Another worker continues the first task of a key. The others follow in order.',
    stall: 'frozen worker',
    except: NO_QUEUE,
    scenario: keepsOrder,
  },
];
