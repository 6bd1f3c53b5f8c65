// The ways in which applications and instrumentation change a Durable Object class.
const HANDLERS = ["alarm", "webSocketMessage", "webSocketClose", "webSocketError"];

/** A Proxy that returns a new function for each read of a method, also of `storage.sql`. */
const traced = (object) =>
  new Proxy(object, {
    get(target, name) {
      const value = target[name];
      if (name === "storage" || name === "sql") return traced(value);
      return typeof value === "function" ? (...args) => target[name](...args) : value;
    },
  });

const wrapping = (replace) => (Base) =>
  new Proxy(Base, {
    construct(Class, [ctx, env]) {
      const object = new Class(ctx, traced(env));
      object.ctx = traced(ctx);
      for (const name of ["fetch", ...HANDLERS]) {
        if (object[name]) replace(object, name, object[name].bind(object));
      }
      return object;
    },
  });

const assigned = wrapping(Reflect.set);

const ownMethods = (Base) =>
  class extends Base {
    alarm() {}
    webSocketMessage() {}
  };

const ownFields = (Base) =>
  class extends Base {
    alarm = () => {};
    constructor(ctx, env) {
      super(ctx, env);
      this.webSocketMessage = () => {};
    }
  };

export const VARIANTS = {
  plain: (Base) => Base,
  assigned,
  defined: wrapping((object, name, value) => Object.defineProperty(object, name, { value })),
  proxied: (Base) =>
    new Proxy(Base, { construct: (Class, args) => new Proxy(new Class(...args), {}) }),
  callsSuper: (Base) =>
    class extends Base {
      static callsSuper = ["alarm", "webSocketMessage"];
      fetch(request) {
        if (!request.url.endsWith("/echo")) return super.fetch(request);
        const { 0: theirs, 1: ours } = new WebSocketPair();
        this.ctx.acceptWebSocket(ours, ["echo"]);
        return new Response(null, { status: 101, webSocket: theirs });
      }
      alarm() {
        return super.alarm();
      }
      async webSocketMessage(socket, message) {
        await super.webSocketMessage(socket, message);
        if (this.ctx.getTags(socket).includes("echo")) socket.send(message);
      }
    },
  /** Counts the runs of its alarm once "runs" is stored, and fails the first one after a wait. */
  failsOnce: (Base) =>
    class extends Base {
      static callsSuper = ["alarm"];
      async alarm() {
        await super.alarm();
        const runs = await this.ctx.storage.get("runs");
        if (runs === undefined) return;
        await this.ctx.storage.put("runs", runs + 1);
        if (runs !== 0) return;
        await scheduler.wait(400);
        throw new Error("the application's alarm has failed");
      }
    },
  /** Counts the runs of its alarm, and never calls super. */
  countsAlarms: (Base) =>
    class extends Base {
      async alarm() {
        await this.ctx.storage.put("runs", (await this.ctx.storage.get("runs")) + 1);
      }
    },
  assignedAlarm: (Base) =>
    class extends Base {
      constructor(ctx, env) {
        super(ctx, env);
        this.alarm = () => {};
      }
    },
  ownMethods,
  wrappedOwnFields: (Base) => assigned(ownFields(Base)),
};
