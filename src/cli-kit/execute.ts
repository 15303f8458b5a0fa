import type { Command } from 'commander';
import type { CommonFlags } from './options/connection-options';
import type { Output } from './output';

/** Runs the body of a command. Its result or error sets the exit code of the process. */
export type Execute = (flags: CommonFlags, body: (output: Output) => Promise<number>) => Promise<void>;

/** Adds a command to the program. */
export type AddCommand = (program: Command, execute: Execute) => void;
