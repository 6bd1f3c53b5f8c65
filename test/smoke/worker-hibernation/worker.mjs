// A Worker for tests and measurements of hibernation. /real/NAME/… reaches an object that the
// platform hibernates after 10 s. /staged/NAME/… reaches one whose node is dropped on request.
import { DurableObject } from "cloudflare:workers";
import { collections, nodeObject } from "ringlet/workers";

/** The pending timers of all objects. */
const timers = new Set();
const native = { setTimeout, clearTimeout, setInterval, now: Date.now };
globalThis.setTimeout = (task, delayMs) => {
  const timer = native.setTimeout.call(globalThis, () => timers.delete(timer) && task(), delayMs);
  timers.add(timer);
  return timer;
};
globalThis.setInterval = (task, periodMs) => {
  const timer = native.setInterval.call(globalThis, task, periodMs);
  timers.add(timer);
  return timer;
};
globalThis.clearTimeout = globalThis.clearInterval = (timer) => {
  timers.delete(timer);
  native.clearTimeout.call(globalThis, timer);
};
let aheadMs = 0;
Date.now = () => native.now() + aheadMs;

/** The name of the object for each instance of Real so far. */
const constructed = [];
const names = new Map();
const ticketKeys = "a-ticket-key-of-at-least-thirty-two-bytes";
export class Real extends nodeObject(() => ({ password: "secret", ticketKeys })) {
  constructor(state, env) {
    super(state, env);
    constructed.push(names.get(String(state.id)));
  }
}

// Each test has an object of its own, and all of them share the isolate.
const configure = (options) => ({ ...options, isolateMemoryBytes: "1gb" });
const Plain = nodeObject(configure);
const CLASSES = {
  plain: Plain,
  collections: nodeObject(configure, collections),
  ownHandlers: class extends Plain {
    alarm() {}
    webSocketMessage() {}
  },
};

export class Staged extends DurableObject {
  #node;
  #options = { password: "secret" };
  #kind = "plain";
  #rows = 0;

  constructor(state, env) {
    super(state, env);
    const { sql } = state.storage;
    const exec = sql.exec.bind(sql);
    sql.exec = (...query) => {
      const cursor = exec(...query);
      this.#rows += cursor.rowsWritten;
      return cursor;
    };
  }

  get #awake() {
    this.#node ??= new CLASSES[this.#kind](this.ctx, this.#options);
    return this.#node;
  }

  async fetch(request) {
    if (new URL(request.url).pathname !== "/stage") return this.#awake.fetch(request);
    const { drop, options, kind, passMs, ring, setAlarm, detach, ...orders } = await request.json();
    if (orders.deleteAlarm) await this.ctx.storage.deleteAlarm();
    // The platform does this to a class without alarm().
    if (orders.refuseAlarms) this.ctx.storage.setAlarm = () => Promise.reject(new TypeError("no"));
    if (drop) this.#node = undefined;
    this.#options = options ?? this.#options;
    this.#kind = kind ?? this.#kind;
    aheadMs += passMs ?? 0;
    if (detach) for (const socket of this.ctx.getWebSockets()) socket.serializeAttachment(null);
    if (setAlarm) await this.ctx.storage.setAlarm(setAlarm);
    if (ring) {
      await this.ctx.storage.deleteAlarm();
      await this.#awake.alarm();
    }
    const alarm = await this.ctx.storage.getAlarm();
    const attachments = this.ctx.getWebSockets().map((socket) => socket.deserializeAttachment());
    const isAwake = this.#node !== undefined;
    return Response.json({ alarm, attachments, isAwake, rows: this.#rows, now: Date.now() });
  }

  webSocketMessage(...event) {
    return this.#awake.webSocketMessage(...event);
  }

  webSocketClose(...event) {
    return this.#awake.webSocketClose(...event);
  }

  webSocketError(...event) {
    return this.#awake.webSocketError(...event);
  }

  alarm() {
    return this.#awake.alarm();
  }
}

export default {
  fetch(request, env) {
    const [, binding, name, ...path] = new URL(request.url).pathname.split("/");
    if (name === undefined) return Response.json({ timers: timers.size, constructed });
    const object = env[binding.toUpperCase()].getByName(name);
    names.set(String(object.id), name);
    return object.fetch(new Request(`http://object/${path.join("/")}`, request));
  },
};
