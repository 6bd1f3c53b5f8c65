/** What an error says of a request to the server behind a member of a ring. */
import { RingletError } from "../../base/errors.ts";
import { BackendError } from "../backend/failure.ts";

/**
 * Whether an error says that the server has not done, or may not have done, what it was asked for.
 */
export function isServerFailure(error: unknown): error is RingletError {
  return error instanceof BackendError || codeOf(error) === "SERVER_SCRIPT";
}

const NOT_SENT: ReadonlySet<string> = new Set([
  "BACKEND_UNREACHABLE",
  "BACKEND_REFUSED",
  "BACKEND_BUSY",
  "SERVER_TROUBLE",
  "SERVER_TAKES_LESS",
]);

/** Whether an error says that nothing was sent to the server, or that it has run nothing. */
export function wasNotSent(error: unknown): boolean {
  return NOT_SENT.has(codeOf(error));
}

function codeOf(error: unknown): string {
  return error instanceof RingletError ? error.code : "";
}
