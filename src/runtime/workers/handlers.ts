/**
 * Finds out whether the platform's events still reach Ringlet after an application has wrapped or
 * extended the class. Instrumentation reads a handler from the instance and then replaces it. A
 * subclass defines a method or field without reading the handler, so it must state that it calls
 * `super`. A region needs no such statement, because its work runs around the subclass's alarm().
 */
import type { Logger } from "../../base/logger.ts";
import { AlarmHandler, type Sharing } from "./alarm-handler.ts";
import { visibleLog } from "./ineffective-settings.ts";
import type { SharedAlarm } from "./shared-alarm.ts";

export const SOCKET_HANDLERS = ["webSocketMessage", "webSocketClose", "webSocketError"] as const;
export type HandlerName = "alarm" | (typeof SOCKET_HANDLERS)[number];

/** A "wrapped" handler runs code of the application, which calls Ringlet's handler. */
export type HandlerUse = "original" | "wrapped" | "replaced";

type Instance = Partial<Record<HandlerName, unknown>>;

export class Handlers {
  readonly alarm: AlarmHandler;
  readonly #class: object & { readonly callsSuper?: unknown };
  readonly #uses = new Map<HandlerName, () => HandlerUse>();
  readonly #warned: WeakSet<object>;

  /**
   * Call it while `instance` is constructed. `original` is the prototype of Ringlet's class, and
   * `warned` holds the subclasses that have had their warning. Only regions pass `sharing`.
   */
  constructor(instance: Instance, original: Instance, warned: WeakSet<object>, sharing?: Sharing) {
    this.alarm = new AlarmHandler(sharing);
    this.#warned = warned;
    this.#class = instance.constructor;
    for (const name of ["alarm", ...SOCKET_HANDLERS] as const) {
      if (!(name in original)) continue;
      const isInherited = instance[name] === original[name];
      if (name === "alarm" && !isInherited) this.alarm.follow(instance);
      if (name === "alarm" && sharing !== undefined) {
        const wrap = (own: unknown) => this.alarm.wrap(own as () => unknown);
        this.#uses.set(name, watch(instance, name, isInherited ? "original" : "wrapped", wrap));
      } else this.#uses.set(name, isInherited ? watch(instance, name) : () => "replaced");
    }
  }

  useOf(name: HandlerName): HandlerUse {
    const use = this.#uses.get(name)?.();
    const { callsSuper } = this.#class;
    const isListed = Array.isArray(callsSuper) && callsSuper.includes(name);
    return use === "replaced" && isListed ? "wrapped" : (use ?? "original");
  }

  reachesNode(...names: readonly HandlerName[]): boolean {
    return names.every((name) => this.useOf(name) !== "replaced");
  }

  /** Warns once for each class that has replaced a handler. `effect` describes what is lost. */
  warnIfReplaced(log: Logger, effect: string): void {
    const replaced = [...this.#uses.keys()].filter((name) => !this.reachesNode(name));
    if (replaced.length === 0) return;
    const methods = replaced.map((name) => `${name}()`).join(", ");
    const list = replaced.map((name) => `"${name}"`).join(", ");
    this.#warn(
      log,
      `This class defines its own ${methods}, so ${effect}. Call super in each of these handlers, and list them in the class: static callsSuper = [${list}].`,
    );
  }

  /** Warns once for each class whose alarm() cannot be wrapped, because it is a class field. */
  warnIfField(log: Logger, effect: string): void {
    if (this.reachesNode("alarm")) return;
    this.#warn(
      log,
      `This class defines alarm as a field, so ${effect}. Define alarm() as a method.`,
    );
  }

  /** Warns once for each class whose own alarm is in the way of Ringlet's. */
  warnIfDelayed(alarm: SharedAlarm, log: Logger, effect: string): void {
    const message = `This class has set its own alarm, which Ringlet never replaces. Until that alarm has run, ${effect}. Set your alarms in another Durable Object class.`;
    alarm.onDelayed = () => this.#warn(log, message);
  }

  #warn(log: Logger, message: string): void {
    if (this.#warned.has(this.#class)) return;
    this.#warned.add(this.#class);
    visibleLog(log).warn(message);
  }
}

/**
 * Observes the reads and replacements of a handler. Returns a function that reports its use. `wrap`
 * makes an assigned handler reach Ringlet.
 */
function watch(
  instance: Instance,
  name: HandlerName,
  firstUse: HandlerUse = "original",
  wrap?: (handler: unknown) => unknown,
): () => HandlerUse {
  let handler = instance[name];
  let use = firstUse;
  let wasRead = false;
  const useAfterChange = () => (wasRead && use !== "replaced" ? "wrapped" : "replaced");
  const get = () => {
    wasRead = true;
    return handler;
  };
  const set = (next: unknown) => {
    use = useAfterChange();
    handler = next;
    if (use === "replaced" && wrap !== undefined) [handler, use] = [wrap(next), "wrapped"];
    wasRead = false;
  };
  Object.defineProperty(instance, name, { get, set, configurable: true });
  // Class fields and Object.defineProperty() remove the accessor instead of calling it.
  return () =>
    Object.getOwnPropertyDescriptor(instance, name)?.get === get ? use : useAfterChange();
}
