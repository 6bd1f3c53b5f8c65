// Counts the memory of HTTP requests in the clients' account.

import type { HttpRefusal } from "../admin-http/stats.ts";
import type { ClientMemory } from "../client-memory.ts";
import type { JsonCommand } from "./json-command.ts";

export type RequestAccount = Pick<ClientMemory, "admitsBody" | "countBody" | "isHalfEmpty">;

export const NO_MEMORY: HttpRefusal = {
  status: 503,
  reason: "too many large request bodies are arriving at once; try again",
};

/** The estimated memory of a parsed command that awaits its reply, and of each of its arguments. */
const COMMAND_BYTES = 500;
const ARGUMENT_BYTES = 40;

/** Estimates the memory of the commands that were parsed from a body of `bodyBytes`. */
export function parsedBytes(commands: readonly JsonCommand[], bodyBytes: number): number {
  let bytes = bodyBytes;
  for (const { length } of commands) bytes += COMMAND_BYTES + length * ARGUMENT_BYTES;
  return bytes;
}

/** The memory of one request, or of the requests that wait on one connection. */
export class RequestMemory {
  readonly #account: RequestAccount | undefined;
  #bytes = 0;

  /** Without an account, nothing is limited. */
  constructor(account: RequestAccount | undefined) {
    this.#account = account;
  }

  get bytes(): number {
    return this.#bytes;
  }

  set(bytes: number): void {
    if (bytes === this.#bytes) return;
    this.#account?.countBody(this.#bytes, bytes);
    this.#bytes = bytes;
  }

  /** False if the budget is exceeded, and this request is among the causes. */
  get isAdmitted(): boolean {
    return this.#account?.admitsBody(this.#bytes) !== false;
  }
}
