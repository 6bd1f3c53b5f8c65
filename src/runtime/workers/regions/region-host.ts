/**
 * Creates the region of a regionalObject() on first use, and passes it the platform's events. A
 * host serves until the object's storage is erased.
 */
import { messageOf, RingletError } from "../../../base/errors.ts";
import { SILENT } from "../../../base/logger.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import type { AlarmSharer, Alarms } from "../alarm-handler.ts";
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

/** The delay of an alarm for pending work, after the application has changed its own alarm, in ms. */
const RESUME_MS = 5000;

const NOT_ROUTED =
  "nothing was run: the objects of regionalObject() take no direct requests. Use fetch(request, env), nearest(request, env) or primary(env) of the class";

const WITHOUT_ALARM =
  "the writes that a region has not delivered before a restart may wait for its next request";

export class RegionHost implements AlarmSharer {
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
    this.#handlers.warnIfField(log, WITHOUT_ALARM);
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

  readonly ofApplication: Alarms = {
    getAlarm: () => this.state.storage.sharedAlarm.getAnyAlarm(),
    setAlarm: (time) => this.#changeAlarm(time),
    deleteAlarm: () => this.#changeAlarm(null),
  };

  async #changeAlarm(time: number | null): Promise<void> {
    const { storage } = this.state;
    const replaced = await storage.sharedAlarm.changeForApplication(time);
    if (replaced === null && !readLedger(storage)?.isPending) return;
    await storage.setAlarm(replaced ?? webRuntime.now() + RESUME_MS);
  }

  beginRun(): Promise<boolean> {
    return this.state.storage.sharedAlarm.beginRun(webRuntime.now());
  }

  endRun(): Promise<void> {
    return this.state.storage.sharedAlarm.endRun();
  }

  /** Invalid options do not fail an alarm of the application, unless they delay a write. */
  async alarmIfNeeded(): Promise<void> {
    if (this.#server !== undefined || readLedger(this.state.storage)?.isPending) await this.alarm();
  }

  async alarm(): Promise<void> {
    const { storage } = this.state;
    this.#handlers.alarm.noteSuperCall();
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
