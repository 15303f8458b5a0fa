/** Tells machines apart. A host name is not enough: Cloud Run names every host `localhost`, and laptops share names. */
import { readFileSync, readlinkSync, statSync } from 'node:fs';
import { homedir, hostname } from 'node:os';
import { digest } from './digest';

const DIGITS = 6;

export interface Machine {
  readonly host: string;
  /** Id of the machine. A restart of a container keeps it, and so does a reboot if the system has an id. */
  readonly machine: string;
  /** Id of the table in which process ids are valid. Each container and each boot has its own. */
  readonly processTable: string;
}

let described: Machine | undefined;

export function describeMachine(): Machine {
  return (described ??= readMachine());
}

function readMachine(): Machine {
  const host = hostname();
  const boot = readOrEmpty(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'));
  // Hosts without a name run from one image, which may contain an id.
  const installed = host === 'localhost' ? '' : readOrEmpty(() => readFileSync('/etc/machine-id', 'utf8'));
  // macOS and Windows have neither file.
  const machine = installed || boot || readOrEmpty(() => `${statSync(homedir()).birthtimeMs}`);
  const namespace = readOrEmpty(() => readlinkSync('/proc/self/ns/pid'));
  return { host, machine: digest(machine, DIGITS), processTable: digest(`${boot} ${namespace}`, DIGITS) };
}

function readOrEmpty(read: () => string): string {
  try {
    return read().trim();
  } catch {
    return '';
  }
}
