// Fetches the description of a running node from its HTTP endpoints.

import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { CannotAskError } from "../refusals.ts";
import { ANSWER_TIMEOUT_MS, httpRequest } from "./http-request.ts";
import type { TlsPaths } from "./node-access.ts";
import { releaseRefusal } from "./node-release.ts";
import type { NodeReport } from "./node-report.ts";
import { readTlsFiles, type TlsFiles } from "./tls-files.ts";

/** Queries the node at the HTTP address `stats`. Rejects with CannotAskError. */
export async function askHttp(
  stats: HostPort,
  https: TlsPaths | undefined,
  withGrowth: boolean,
): Promise<NodeReport> {
  const address = formatHostPort(stats);
  const at = `${https === undefined ? "http" : "https"}://${address}`;
  const files = https && readTlsFiles(https);
  const get = (path: string) =>
    httpRequest(stats, path, { https: files }).catch((cause: unknown) => {
      throw new CannotAskError(`no node answers at ${at} ${whyNot(cause, address, files)}`, {
        cause,
      });
    });
  const checkedInfo = async () => {
    const response = await get("/info");
    const info = infoFields(response.status === 200 ? response.body : "{}");
    const refusal = releaseRefusal(at, info);
    if (refusal !== undefined) throw refusal;
    return info;
  };
  const { status, body } = await get("/ring");
  if (status === 404 && body.includes("member of a ring")) {
    return { at, info: await checkedInfo(), whyNoRing: body.trim() };
  }
  if (status === 403 && body.startsWith("TLS: ")) {
    throw new CannotAskError(
      `the node at ${at} accepts only clients with a certificate that it trusts (${body.slice(5).trim()}): give --cert <file> and --key <file>`,
    );
  }
  // A process that is waiting for its bucket or its cluster has no node yet.
  if (status === 503 && body.startsWith("Unavailable: ")) {
    throw new CannotAskError(`${at} reports: ${body.trim()}`);
  }
  if (status === 503 && body.startsWith("Only owners ")) {
    const readiness = await get("/readyz");
    throw new CannotAskError(
      readiness.status === 200
        ? `the instance at ${at} is not an owner: give an owner's HTTP address, or use --instance <peer address>`
        : `the instance at ${at} is not ready: ${readiness.body.trim()}`,
    );
  }
  const description = status === 200 ? parse(body) : undefined;
  if (description === undefined) {
    throw new CannotAskError(
      `the program at ${at} is not a Ringlet node: give the address of one with --stats <host:port>, or the URL of a Durable Object with --node`,
    );
  }
  await checkedInfo();
  const growth = withGrowth ? await get("/growth") : undefined;
  return growth?.status === 200 ? { ...description, growth: JSON.parse(growth.body) } : description;
}

/** Collects the INFO fields from the sections of the /info response. */
function infoFields(body: string): Map<string, string> {
  const sections = Object.values(JSON.parse(body) as object).filter((s) => typeof s === "object");
  const fields = sections.flatMap((section) => Object.entries(section));
  return new Map(fields.map(([name, value]) => [name, String(value)]));
}

/**
 * Error codes for a connection that was accepted and then closed, which is how an HTTPS server
 * reacts to plain HTTP.
 */
const CUT_OFF: ReadonlySet<string> = new Set(["ECONNRESET", "HPE_INVALID_CONSTANT"]);

/** Describes why a request failed and what the user can do. */
function whyNot(error: unknown, at: string, https: TlsFiles | undefined): string {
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
