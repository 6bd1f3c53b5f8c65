/**
 * Creates the region of a regionalObject() on first use, and passes it the platform's events. A
 * host serves until the object's storage is erased.
 */
import { messageOf, RingletError } from "../../../base/errors.ts";
import { SILENT } from "../../../base/logger.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import type { Handlers } from "../handlers.ts";
import { visibleLog } from "../ineffective-settings.ts";
import { type NodeState, nodeState } from "../node-storage.ts";
import type { ObjectState } from "../platform.ts";
import { KIND_HEADER } from "./client-protocol.ts";
import type { RegionalConfig } from "./options.ts";
import { Region } from "./region.ts";
import { RegionServer } from "./region-server.ts";
import { readLedger } from "./sql-ledger.ts";

/** The interval between alarms while the options are invalid, in ms. */
const RETRY_MS = 30_000;

const NOT_ROUTED =
  "nothing was run: the objects of regionalObject() take no direct requests. Use fetch(request, env), nearest(request, env) or primary(env) of the class";

const WITHOUT_ALARM =
  "the writes that a region has not delivered before a restart may wait for its next request";

export class RegionHost {
  readonly state: NodeState;
  readonly #handlers: Handlers;
  readonly #configure: () => RegionalConfig;
  #server: RegionServer | undefined;

  constructor(platform: ObjectState, handlers: Handlers, configure: () => RegionalConfig) {
    this.state = nodeState(platform, () => handlers.useOf("alarm") !== "original", handlers.alarm);
    this.#handlers = handlers;
    this.#configure = configure;
  }

  /** Throws RingletError BAD_SETTING or REGION_NOT_ROUTED. */
  get server(): RegionServer {
    if (this.#server !== undefined) return this.#server;
    const config = this.#configure();
    const name = config.regionOf(this.state.id);
    if (name === undefined) throw new RingletError("REGION_NOT_ROUTED", NOT_ROUTED);
    const log = config.node.log ?? SILENT;
    this.#handlers.warnIfReplaced(log, WITHOUT_ALARM);
    this.#handlers.warnIfDelayed(this.state.storage.sharedAlarm, log, WITHOUT_ALARM);
    this.#server = new RegionServer(name, new Region(this.state, name, config));
    return this.#server;
  }

  async fetch(request: Request): Promise<Response> {
    const kind = request.headers.get(KIND_HEADER);
    if (kind !== null) return this.server.fetch(request, JSON.parse(kind));
    const refusal = { error: `REGION_NOT_ROUTED ${NOT_ROUTED}` };
    return this.#server?.region.link(request) ?? Response.json(refusal, { status: 403 });
  }

  async alarm(): Promise<void> {
    const { storage } = this.state;
    try {
      await this.server.region.alarm();
    } catch (error) {
      if (!readLedger(storage)?.isPending) throw error;
      // The platform retries a failed alarm only six times.
      await storage.setAlarm(webRuntime.now() + RETRY_MS);
      visibleLog(SILENT).error("This region cannot deliver its writes, and will try again.", {
        reason: messageOf(error),
      });
    }
  }
}
