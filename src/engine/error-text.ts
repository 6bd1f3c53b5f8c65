import type { Logger } from "../base/logger.ts";
import { internalError } from "../ring/quorum/error-texts.ts";
import { CommandError } from "../store/commands/command.ts";
import { OutOfMemory } from "../store/embedded-store.ts";
import { KernelTrap, TRAP_REPLY } from "../store/kernel/trap-guard.ts";

/** The text of the error reply to a command that has thrown. What none should throw is logged, and the node goes on. */
export function errorText(error: unknown, command: string, log: Logger): string {
  if (error instanceof CommandError) return error.message;
  if (error instanceof OutOfMemory) return `${error.code} ${error.message}`;
  // The trap guard has reported the trap, and is closing the node.
  if (error instanceof KernelTrap) return TRAP_REPLY;
  const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
  log.error(`a command failed because of an internal error: ${detail}`, { command });
  return internalError(command);
}
