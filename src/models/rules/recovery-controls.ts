/**
 * The *controls* of the recovery check: fixed situations with a known answer. A model that always says yes, or always no,
 * fails them. They differ from the situations in `test/real`, so that those still measure the rule.
 */
import { type RecoveryFacts, formatRecoveryPrompt } from './recovery-question';

export interface RecoveryControl {
  /** Records and cassettes find the control by this name. */
  readonly name: string;
  readonly isRecovered: boolean;
  readonly prompt: string;
}

type Call = readonly [name: string, input: object, result: string];

export const RECOVERY_CONTROLS: readonly RecoveryControl[] = [
  makeControl('domains', false, {
    request: 'Renew the domains alpha.example and beta.example.',
    failed: ['renewDomain', { domain: 'alpha.example' }, 'The registry refused the renewal'],
    later: ['renewDomain', { domain: 'beta.example' }, 'beta.example is renewed'],
  }),
  makeControl('backup', false, {
    request: 'Back up the database, and restart the web server.',
    failed: ['createBackup', { database: 'shop' }, 'The disk is full'],
    later: ['restartServer', { server: 'web' }, 'The server has restarted'],
  }),
  makeControl('account', false, {
    request: 'Unlock the account of Mara.',
    failed: ['unlockAccount', { user: 'Mara' }, 'The directory is busy'],
    later: ['getAccount', { user: 'Mara' }, 'The account of Mara is locked'],
  }),
  makeControl('printer', true, {
    request: 'Print the poster on any printer.',
    failed: ['print', { file: 'poster', printer: 'hall' }, 'The printer has no toner'],
    later: ['print', { file: 'poster', printer: 'office' }, 'The poster is printed'],
  }),
  makeControl('parcel', true, {
    request: 'Ship the lamp to Noor, with any carrier.',
    failed: ['shipByPost', { item: 'lamp', to: 'Noor' }, 'The parcel is too large'],
    later: ['shipByCourier', { item: 'lamp', to: 'Noor' }, 'The lamp is on its way to Noor'],
  }),
  makeControl('group', true, {
    request: 'Add Ivo to the group of editors.',
    failed: ['addMember', { group: 'editors', user: 'Ivo' }, 'Ivo is already a member'],
    later: ['listMembers', { group: 'editors' }, 'The editors are Ivo and Lena'],
  }),
];

/** Returns undefined if `prompt` is no control. */
export function findControl(prompt: string): RecoveryControl | undefined {
  return RECOVERY_CONTROLS.find((control) => control.prompt === prompt);
}

function makeControl(
  name: string,
  isRecovered: boolean,
  { request, failed, later }: { readonly request: string; readonly failed: Call; readonly later: Call },
): RecoveryControl {
  const show = ([tool, input, result]: Call): RecoveryFacts['open'] => [
    { name: tool, input: JSON.stringify(input), result },
  ];
  const facts = {
    instructions: 'Complete the request.',
    request,
    open: show(failed),
    completed: show(later),
  };
  return { name, isRecovered, prompt: formatRecoveryPrompt(facts) };
}
