// The HTTP door for operators: health, metrics and facts of a node, as a `fetch`-style handler that any runtime can serve.

import { describeRing } from "../../ring/report/view.ts";
import { refuseChange } from "./changes.ts";
import { ENGINE_PAGES } from "./engine-pages.ts";
import { indexPage } from "./index-page.ts";
import { MAP_PAGES } from "./map-pages.ts";
import { OPEN_METRICS_TYPE, openMetrics } from "./open-metrics.ts";
import { isChange, ofRing, type Page, type StatsSource, TELL } from "./page.ts";
import { tellOrderedReadiness, tellReadiness } from "./readiness.ts";
import { json, respond, text } from "./responses.ts";

/** Who sent a request, as the runtime knows it. */
export interface HttpClient {
  /** It is a program on this machine. */
  readonly isLocal: boolean;
  /** Where it is, "host:port". */
  readonly remoteAddress: string;
  /** Path and query as they were sent, where the runtime knows them: a Request has no parts "." and ".." any more. */
  readonly target?: string;
  /**
   * Opens a pipe for a response body, whose writes fail after the client has disconnected. Runtimes
   * that do not reliably abort the request's signal pass it.
   */
  readonly openPipe?: () => TransformStream<Uint8Array, Uint8Array>;
}

/** Why a request is not answered, and the status that says so. */
export interface HttpRefusal {
  readonly status: number;
  readonly reason: string;
}

/** Answers a request. It never rejects: what goes wrong is an answer too. */
export type HttpHandler = (request: Request, client: HttpClient) => Promise<Response>;

/**
 * Makes the handler. Any path that is not in PAGES is 404, any method that a page does not have 405, both with a text that says what
 * there is. A request that changes the node is refused (403) unless it comes from this machine or brings the token of the
 * setting statsToken.
 */
export function statsHandler(source: StatsSource): HttpHandler {
  return async (request, client) => {
    const pathname = pathOf(request, client);
    const page = findPage(pathname);
    if (page === undefined) {
      return text(
        404,
        `No endpoint at ${pathname}. The index at / describes the endpoints: ${PATHS.slice(0, -1).join(", ")}.\n`,
      );
    }
    const { methods, answer } = page;
    if (!methods.includes(request.method)) {
      const all = methods.join(", ");
      const names = methods.join(" and ");
      const refusal = text(405, `${pathname} accepts ${names}, not ${request.method}.\n`);
      refusal.headers.set("allow", all);
      return refusal;
    }
    if (isChange(page, request.method)) {
      const reason = refuseChange(request, client, source.settings.get("statsToken"));
      if (reason !== undefined) return text(403, `${reason}\n`);
    }
    try {
      return await answer(source, wordsOf(pathname, page), request.method);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return text(500, `${pathname} failed: ${reason}\n`);
    }
  };
}

const PAGES: readonly Page[] = [
  {
    path: "/healthz",
    methods: TELL,
    about: "Liveness probe: 200, or 503 while the node shuts down",
    answer: ({ isDraining }) => (isDraining() ? text(503, "draining\n") : text(200, "ok\n")),
  },
  {
    path: "/readyz",
    methods: TELL,
    about: "Readiness probe: 200, or 503 with the reason",
    answer: tellReadiness,
  },
  {
    path: "/readyz/ordered",
    methods: TELL,
    about: "Readiness probe for members that start in order, as in a Kubernetes StatefulSet",
    answer: tellOrderedReadiness,
  },
  {
    path: "/metrics",
    methods: TELL,
    about: "Metrics for Prometheus, in OpenMetrics format",
    answer: ({ metrics }) => respond(200, OPEN_METRICS_TYPE, openMetrics(metrics)),
  },
  {
    path: "/info",
    methods: TELL,
    about: "Node information as JSON: version, memory, clients, commands",
    answer: ({ info }) => json(info()),
  },
  {
    path: "/ring",
    methods: TELL,
    about: "The members of the ring as JSON, with their state and key ownership",
    isOfRing: true,
    answer: ofRing((ring, { strictView }) =>
      json({ ...describeRing(ring), strict: strictView?.() }),
    ),
  },
  ...MAP_PAGES,
  ...ENGINE_PAGES,
  {
    path: "/help",
    methods: TELL,
    about: "The paths of all endpoints, as plain text",
    answer: () => text(200, `${PATHS.join("\n")}\n`),
  },
  {
    path: "/",
    methods: TELL,
    about: "This page",
    answer: (source) => indexPage(PAGES, source),
  },
];

const PATHS = PAGES.map(({ path }) => path);

/** The page at a path; a part in braces stands for any one word. */
function findPage(pathname: string): Page | undefined {
  const words = pathname.split("/");
  return PAGES.find(({ path, takesRest }) => {
    const parts = path.split("/");
    return (
      (takesRest ? parts.length <= words.length : parts.length === words.length) &&
      parts.every(
        (part, i) =>
          part === words[i] || (part.startsWith("{") && (words[i] !== "" || takesRest === true)),
      )
    );
  });
}

/** What a path has behind its first part. */
function wordsOf(pathname: string, { path, takesRest }: Page): readonly string[] {
  const words = pathname.split("/").slice(2);
  if (takesRest !== true) return words;
  const last = path.split("/").length - 3;
  return [...words.slice(0, last), words.slice(last).join("/")];
}

/** A Request has no parts "." and ".." any more, which keys of the map may be. */
function pathOf(request: Request, { target }: HttpClient): string {
  const sent = target?.replace(/[?#].*$/s, "");
  return sent?.startsWith("/map/") ? sent : new URL(request.url).pathname;
}
