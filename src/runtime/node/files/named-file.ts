/** Reads files that the user has specified, and explains file system errors in plain language. */
import { existsSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import { processWide } from "../process-wide.ts";

/**
 * Reads a text file as UTF-8, or as UTF-16 if it has such a byte order mark, as files from Windows
 * may. Throws the system's error.
 */
export function readTextFile(path: string): string {
  const bytes = readFileSync(path);
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[bytes.toString("hex", 0, 2)];
  return new TextDecoder(encoding).decode(bytes);
}

/** An explanation for each system error code. */
const REASONS: Readonly<Record<string, (path: string) => string>> = {
  ENOENT: (path) => `${parts(path).missing} does not exist`,
  ENOTDIR: (path) => `${parts(path).there} is a file, not a directory`,
  EISDIR: (path) => `${path} is a directory, not a file`,
  EACCES: (path) => `this user has no permission to access ${parts(path).there}`,
  EPERM: (path) => `this user has no permission to access ${parts(path).there}`,
  EROFS: (path) => `${parts(path).there} is on a read-only file system`,
  ENOSPC: (path) => `there is no disk space for ${path}`,
  ENAMETOOLONG: () => "its name is too long",
};

/** Returns the longest existing prefix of a path, and the shortest prefix that is missing. */
function parts(path: string): { readonly there: string; readonly missing: string } {
  let [there, missing] = [path, path];
  while (!existsSync(there) && dirname(there) !== there) [there, missing] = [dirname(there), there];
  return { there, missing };
}

/** Describes a file system error with its code and an explanation. */
export function whyNot(path: string, error: unknown): string {
  const { code = "", message = String(error) } = (error ?? {}) as NodeJS.ErrnoException;
  const reason = REASONS[code];
  return reason === undefined ? message : withDenialAdvice(`${code}: ${reason(path)}`, error);
}

const denials = () => processWide("denials", () => ({ advice: "" }));

/** Sets the advice for all later permission errors. A process calls it when it changes its user. */
export function adviseOnDenials(advice: string): void {
  denials().advice = advice;
}

/** Adds the advice of adviseOnDenials() once, if the error or one of its causes is a permission error. */
export function withDenialAdvice(message: string, error: unknown): string {
  const { advice } = denials();
  return isDenial(error) && !message.includes(advice) ? `${message} (${advice})` : message;
}

function isDenial(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code, cause } = error as NodeJS.ErrnoException;
  return code === "EACCES" || code === "EPERM" || isDenial(cause);
}

/**
 * Reads a text file. On failure, throws RingletError `code` with the message `<what> cannot be
 * read: <why>`.
 */
export function readNamedFile(path: string, code: string, what: string): string {
  try {
    return readTextFile(path);
  } catch (cause) {
    throw new RingletError(code, `${what} cannot be read: ${whyNot(path, cause)}`, { cause });
  }
}
