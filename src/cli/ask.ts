// Fetches the ring description from a running node's HTTP endpoint.

import { formatHostPort, type HostPort } from "../base/host-port.ts";
import type { RingDescription } from "../ring/report/view.ts";
import { readTextFile, whyNot as whyNoFile } from "../runtime/node/named-file.ts";
import { ANSWER_TIMEOUT_MS, type HttpAnswer, type HttpsFiles, httpGet } from "./http-get.ts";
import { CannotAskError } from "./refusals.ts";

/** The node to query and how to connect to it. */
export interface AskOptions {
  /** The node's HTTP address. */
  readonly stats: HostPort;
  /** Paths of PEM files. Set if the node serves HTTPS. */
  readonly https?: HttpsPaths | undefined;
}

interface HttpsPaths {
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

/** Returns the ring as seen by the node at the given HTTP address. Throws CannotAskError. */
export async function askRing({ stats, https }: AskOptions): Promise<RingDescription> {
  const address = formatHostPort(stats);
  const at = `${https === undefined ? "http" : "https"}://${address}`;
  const files = https && readFiles(https);
  let answer: HttpAnswer;
  try {
    answer = await httpGet(stats, "/ring", files);
  } catch (error) {
    throw new CannotAskError(`no node answers at ${at} ${whyNot(error, address, files)}`, {
      cause: error,
    });
  }
  const { status, body } = answer;
  if (status === 404 && body.includes("member of a ring")) {
    throw new CannotAskError(`the node at ${at} is not in a ring: ${body.trim()}`);
  }
  if (status === 403 && body.startsWith("TLS: ")) {
    throw new CannotAskError(
      `the node at ${at} accepts only clients with a certificate that it trusts (${body.slice(5).trim()}): give --cert <file> and --key <file>`,
    );
  }
  const description = status === 200 ? parse(body) : undefined;
  if (description === undefined) {
    throw new CannotAskError(
      `the program at ${at} is not a Ringlet node: give the address of one with --stats <host:port>`,
    );
  }
  return description;
}

function readFiles({ caFile, certFile, keyFile }: HttpsPaths): HttpsFiles {
  return { ca: textOf(caFile), cert: textOf(certFile), key: textOf(keyFile) };
}

function textOf(path: string | undefined): string | undefined {
  try {
    return path === undefined ? undefined : readTextFile(path);
  } catch (error) {
    throw new CannotAskError(`${path} cannot be read: ${whyNoFile(path!, error)}`, {
      cause: error,
    });
  }
}

/**
 * Error codes for a connection that was accepted and then closed, which is how an HTTPS server
 * reacts to plain HTTP.
 */
const CUT_OFF: ReadonlySet<string> = new Set(["ECONNRESET", "HPE_INVALID_CONSTANT"]);

/** Describes why a request failed and what the user can do. */
function whyNot(error: unknown, at: string, https: HttpsFiles | undefined): string {
  const { code = "", name, message } = error as Error & { code?: string };
  if (https === undefined && CUT_OFF.has(code)) {
    return `(${code}): if it serves HTTPS (--stats-tls), use --stats https://${at}`;
  }
  if (name === "TimeoutError") {
    return `(no response for ${ANSWER_TIMEOUT_MS / 1000} seconds): ${startOne(at)}`;
  }
  if (code === "ECONNREFUSED") return `(connection refused): ${startOne(at)}`;
  if (https !== undefined && !code.startsWith("E")) {
    return `(${code}): ${message}; give --cacert <file> with the CA that has signed its certificate`;
  }
  if (https !== undefined && code.startsWith("ERR_")) {
    return `(${code}): ${message}; see --cacert, --cert and --key`;
  }
  return `(${code === "" ? message : code}): ${startOne(at)}`;
}

const startOne = (at: string): string =>
  `start one with --stats-listen ${at}, or give its address with --stats <host:port>`;

function parse(body: string): RingDescription | undefined {
  try {
    const page = JSON.parse(body) as Partial<RingDescription> | null;
    return Array.isArray(page?.members) && typeof page.self === "number"
      ? (page as RingDescription)
      : undefined;
  } catch {
    return undefined;
  }
}
