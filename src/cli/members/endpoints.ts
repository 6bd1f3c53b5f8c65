// Serves the HTTP endpoints for operators on behalf of all members. Health, readiness, metrics
// and charts cover every member, a change goes to every member, and one member answers the rest.

import { ENGINE_PAGES } from "../../doors/admin-http/engine-pages.ts";
import { metricsResponse } from "../../doors/admin-http/metrics-response.ts";
import { isChange, READ_METHODS } from "../../doors/admin-http/page.ts";
import { respond, text } from "../../doors/admin-http/responses.ts";
import { findPage, type HttpHandler } from "../../doors/admin-http/stats.ts";
import { BUSY_REASON, PROBE_PATHS } from "../probes/busy.ts";
import type { RelayedRequest, RelayedResponse } from "./calls.ts";
import { within } from "./channel.ts";
import type { Child } from "./child.ts";
import { mergeHistory } from "./merge-history.ts";
import { mergeMetrics } from "./merge-metrics.ts";

/** How long a member may take to report its readiness or its metrics, in ms. */
const REPORT_MS = 3000;
/** How long a member may take for any other request, in ms. */
const REQUEST_MS = 60_000;

export interface EndpointSource {
  /** The members that have not left the cluster. */
  members(): readonly Child[];
  /** The members without which the server is not ready. */
  required(): readonly Child[];
  /** False until the public ports serve clients. */
  isOpen(): boolean;
  isStopping(): boolean;
}

export function endpointsOf(source: EndpointSource): HttpHandler {
  return async (request, { isLocal, remoteAddress, target }) => {
    const { url, method } = request;
    const body = request.body && (await request.arrayBuffer());
    const client = { isLocal, remoteAddress, ...(target !== undefined && { target }) };
    const relayed = { url, method, headers: [...request.headers], body, client };
    const { pathname, searchParams } = new URL(url);
    if (READ_METHODS.includes(method)) {
      const isProbe = PROBE_PATHS.includes(pathname);
      if (isProbe && source.isStopping()) return text(503, "draining\n");
      if (pathname === "/healthz") return text(200, "ok\n");
      if (isProbe) return readiness(source, relayed);
      if (pathname === "/metrics") {
        return metricsResponse(request, await metrics(source.members(), relayed));
      }
      if (pathname === "/console/history") return history(source.members(), relayed);
    }
    const page = findPage(pathname);
    const isForAll = page !== undefined && ENGINE_PAGES.includes(page) && isChange(page, method);
    const wanted = searchParams.get("local_member");
    const chosen = source.members().filter(({ index }) => wanted === null || wanted === `${index}`);
    if (wanted !== null && chosen.length === 0) return text(404, "There is no such member.\n");
    const listening = chosen.filter(({ isListening }) => isListening);
    const asked = isForAll ? listening : listening.slice(0, 1);
    const answers = await Promise.all(asked.map((child) => ask(child, relayed, REQUEST_MS)));
    if (asked.length === 0 || answers.includes(undefined)) {
      return text(503, "A member is down or does not respond: see /readyz.\n");
    }
    // A member refuses /peer/… for its own address.
    const answer = answers.find((one) => one!.status === 200) ?? answers[0]!;
    return new Response(answer.body.byteLength === 0 ? null : answer.body, answer);
  };
}

async function readiness(source: EndpointSource, request: RelayedRequest): Promise<Response> {
  const members = source.required();
  const reasons = await Promise.all(members.map((child) => whyNotReady(child, request)));
  // If a member has failed, the reasons of the others are only consequences.
  const failures = members.flatMap(({ failure }) => failure ?? []);
  const lines = failures.length > 0 ? failures : reasons.filter((reason) => reason !== undefined);
  if (lines.length === 0 && !source.isOpen()) lines.push("the server is starting");
  const isBusy = lines.length > 0 && lines.every((line) => line.endsWith(BUSY_REASON));
  if (isBusy) return text(503, `${BUSY_REASON}\n`);
  return lines.length === 0 ? text(200, "ready\n") : text(503, `${lines.join("\n")}\n`);
}

async function whyNotReady(child: Child, request: RelayedRequest): Promise<string | undefined> {
  const name = `member ${child.index}`;
  if (!child.isListening) return `${name} is ${child.state === "new" ? "starting" : child.state}`;
  const reported = child.channel!.call("http", request).then((response) => ({
    isReady: response.status === 200,
    reason: bodyText(response).trim(),
  }));
  const answer = await child.probes!.answer(new URL(request.url).pathname, reported, REPORT_MS);
  if (answer === undefined) return `${name} does not respond`;
  return answer.isReady ? undefined : `${name}: ${answer.reason}`;
}

/** Returns the metrics of all members in OpenMetrics, whichever format the client accepts. */
async function metrics(members: readonly Child[], request: RelayedRequest): Promise<string> {
  const headers = request.headers.filter(([name]) => name !== "accept");
  const all = members.map(async (child) => {
    const answer = await ask(child, { ...request, headers }, REPORT_MS);
    const { index, restarts } = child;
    return { index, restarts, text: answer?.status === 200 ? bodyText(answer) : undefined };
  });
  return mergeMetrics(await Promise.all(all));
}

async function history(members: readonly Child[], request: RelayedRequest): Promise<Response> {
  const answers = await Promise.all(members.map((child) => ask(child, request, REPORT_MS)));
  const samples = answers.map((one) => (one?.status === 200 ? JSON.parse(bodyText(one)) : []));
  return respond(200, "application/json", JSON.stringify(mergeHistory(samples)));
}

/** Resolves to undefined if the member is down or does not respond in time. */
async function ask({ channel }: Child, request: RelayedRequest, timeoutMs: number) {
  return channel && within(timeoutMs, channel.call("http", request));
}

const bodyText = ({ body }: RelayedResponse): string => new TextDecoder().decode(body);
