// The HTTP endpoints for operators (health, metrics and node information), as a `fetch`-style
// handler that any runtime can serve.

import { messageOf } from "../../base/errors.ts";
import { refuseRequest } from "./changes.ts";
import { ENGINE_PAGES } from "./engine-pages.ts";
import { indexPage } from "./index-page.ts";
import { MAP_PAGES } from "./map-pages.ts";
import { metricsResponse } from "./metrics-response.ts";
import { openMetrics } from "./open-metrics.ts";
import {
  type HttpClient,
  isChange,
  type Page,
  READ_METHODS,
  type StatsSource,
  withRing,
} from "./page.ts";
import { reportOrderedReadiness, reportReadiness, reportRingReadiness } from "./readiness.ts";
import { json, text } from "./responses.ts";

export type { HttpClient };

/** The status and reason with which a request is refused. */
export interface HttpRefusal {
  readonly status: number;
  readonly reason: string;
}

/** Handles a request. It never rejects: failures become error responses. */
export type HttpHandler = (request: Request, client: HttpClient) => Promise<Response>;

/**
 * Creates the handler. An unknown path gets 404 and an unsupported method gets 405, both with a
 * list of the alternatives. A request that changes the node or reads stored data gets 403 unless
 * refuseRequest() allows it.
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
    const changes = isChange(page, request.method);
    if (changes || page.hasData) {
      const reason = await refuseRequest(request, client, source, changes);
      if (reason !== undefined) return text(403, `${reason}\n`);
    }
    try {
      return await answer(source, wordsOf(pathname, page), request, client);
    } catch (error) {
      const reason = messageOf(error);
      return text(500, `${pathname} failed: ${reason}\n`);
    }
  };
}

const PAGES: readonly Page[] = [
  {
    path: "/healthz",
    methods: READ_METHODS,
    about: "Liveness probe: 200, or 503 while the node shuts down",
    answer: ({ isDraining }) => (isDraining() ? text(503, "draining\n") : text(200, "ok\n")),
  },
  {
    path: "/readyz",
    methods: READ_METHODS,
    about: "Readiness probe: 200, or 503 with the reason",
    answer: reportReadiness,
  },
  {
    path: "/readyz/ring",
    methods: READ_METHODS,
    about: "Readiness probe for the ring databases alone, which ignores strict databases",
    answer: reportRingReadiness,
  },
  {
    path: "/readyz/ordered",
    methods: READ_METHODS,
    about: "Readiness probe for members that start in order, as in a Kubernetes StatefulSet",
    answer: reportOrderedReadiness,
  },
  {
    path: "/metrics",
    methods: READ_METHODS,
    about: "Metrics for Prometheus, in OpenMetrics format",
    answer: ({ metrics }, _, request) => metricsResponse(request, openMetrics(metrics)),
  },
  {
    path: "/info",
    methods: READ_METHODS,
    about: "Node information as JSON: version, memory, clients, commands",
    answer: ({ info }) => json(info()),
  },
  {
    path: "/ring",
    methods: READ_METHODS,
    about: "The members of the ring as JSON, with their state and key ownership",
    needsRing: true,
    answer: withRing((_, { state }) => json(state.describeRing!())),
  },
  {
    path: "/growth",
    methods: READ_METHODS,
    about: "The ring's capacity, and the commands that fail when it grows, as JSON",
    needsRing: true,
    answer: async ({ growth }) =>
      growth === undefined
        ? text(404, "Only a ring that stores its keys itself has this report.\n")
        : json(await growth.report()),
  },
  ...MAP_PAGES,
  ...ENGINE_PAGES,
  {
    path: "/console/{name}",
    methods: [...READ_METHODS, "POST"],
    about: "The files and the data of the console",
    answer: async ({ loadConsole }, [name], request, client) =>
      loadConsole === undefined
        ? text(404, "This node has no console.\n")
        : (await loadConsole())(name!, request, client),
  },
  {
    path: "/help",
    methods: READ_METHODS,
    about: "The paths of all endpoints, as plain text",
    answer: () => text(200, `${PATHS.join("\n")}\n`),
  },
  {
    path: "/",
    methods: READ_METHODS,
    about: "The console",
    answer: (source) => indexPage(PAGES, source),
  },
];

const PATHS = PAGES.map(({ path }) => path);

/** Finds the endpoint for a path. A segment in braces matches any single segment. */
export function findPage(pathname: string): Page | undefined {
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

/** Returns the path segments after the first. */
function wordsOf(pathname: string, { path, takesRest }: Page): readonly string[] {
  const words = pathname.split("/").slice(2);
  if (takesRest !== true) return words;
  const last = path.split("/").length - 3;
  return [...words.slice(0, last), words.slice(last).join("/")];
}

/**
 * Returns the request's path. Map keys use the raw path, because a key may be "." or "..", which a
 * Request normalizes away.
 */
function pathOf(request: Request, { target }: HttpClient): string {
  const sent = target?.replace(/[?#].*$/s, "");
  return sent?.startsWith("/map/") ? sent : new URL(request.url).pathname;
}
