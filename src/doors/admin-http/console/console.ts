// Answers the requests of the console's page, at /console/. This module is loaded on first use.

import type { ClientCodec } from "../../../codec/client-codec.ts";
import type { ServedNode } from "../../served-node.ts";
import type { ConsoleHandler, StatsSource } from "../page.ts";
import { respond, text } from "../responses.ts";
import { script, styles } from "./assets.ts";
import { type DataHandler, dataHandler } from "./data.ts";
import type { History } from "./history.ts";
import { type Overview, overviewOf } from "./overview.ts";

export interface ConsoleParts {
  readonly served: ServedNode;
  readonly source: StatsSource;
  readonly history: History;
  readonly loadCodec: () => ClientCodec;
}

export function consoleHandler({
  served,
  source,
  history,
  loadCodec,
}: ConsoleParts): ConsoleHandler {
  let data: DataHandler | undefined;
  /** Concurrent requests share an overview, which bounds the requests to other members. */
  let overview: Promise<Overview> | undefined;
  return async (name, request, client) => {
    if (request.method === "POST") {
      if (name !== "commands") return text(404, "The console posts only to /console/commands.\n");
      data ??= dataHandler(served, loadCodec());
      return data(request, client);
    }
    switch (name) {
      case "console.js":
        return respond(200, "text/javascript; charset=utf-8", script);
      case "console.css":
        return respond(200, "text/css; charset=utf-8", styles);
      case "history":
        return compactJson(history.samples);
      case "overview":
        overview ??= overviewOf(served, source).finally(() => (overview = undefined));
        return compactJson(await overview);
      default:
        return text(404, "The console has no such file. Open the console at /.\n");
    }
  };
}

const compactJson = (value: unknown): Response =>
  respond(200, "application/json", JSON.stringify(value));
