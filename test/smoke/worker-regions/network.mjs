// Puts a network with delay, cuts and counters between regions, by wrapping their namespace. It
// relies on workerd running all objects in one isolate. test/long/regions/rig.ts describes the state.
import { advanceClock } from "./clock.mjs";

export const state = {
  delayMs: 50,
  alarmDelayMs: 0,
  cut: [],
  hangs: false,
  options: {},
  optionsOf: {},
  rows: 0,
  messages: 0,
  calls: 0,
  alarms: 0,
  links: 0,
  depth: 0,
  reached: {},
  log: [],
};

/** The depth of the newest event in each object. Cloudflare limits it, and workerd does not. */
export const depths = {};

export const DEPTH_HEADER = "test-call-depth";

/**
 * Adds the depth to the arguments of a call between objects. The receiver records it on arrival,
 * because a call that the receiver makes before then is not nested in this one.
 */
function withDepth(method, args, depth) {
  if (method !== "fetch") return [...args, depth];
  const request = new Request(...args);
  request.headers.set(DEPTH_HEADER, `${depth}`);
  return [request];
}

const isCut = (from, to) => from !== to && (state.cut.includes(from) || state.cut.includes(to));

async function travel(from, to) {
  if (from === to) return;
  await scheduler.wait(state.delayMs);
  advanceClock();
  if (!isCut(from, to)) return;
  while (state.hangs && isCut(from, to)) await scheduler.wait(100);
  throw new Error("Network connection lost.");
}

/** Returns the namespace as it appears to a Worker or an object in the region `from`. */
export const seenFrom = (from, namespace, isObject) => ({
  idFromName: (name) => namespace.idFromName(name),
  jurisdiction: (name) => namespace.jurisdiction(name),
  getByName(to, options) {
    if (options?.locationHint !== to) throw new Error(`the stub of ${to} has no location hint`);
    const stub = namespace.getByName(to, options);
    const call = async (method, args) => {
      if (from !== to) state.calls++;
      const depth = isObject ? depths[from] + 1 : 2;
      state.depth = Math.max(state.depth, depth);
      await travel(from, to);
      if (!isObject) depths[to] = depth;
      state.reached[to] = (state.reached[to] ?? 0) + 1;
      const result = await stub[method](...(isObject ? withDepth(method, args, depth) : args));
      const isClient = method === "fetch" && args[0].url?.endsWith("/client");
      if (result instanceof Response && result.webSocket && !isClient) {
        await scheduler.wait(state.delayMs);
        return new Response(null, { status: 101, webSocket: relay(result.webSocket, from, to) });
      }
      await travel(to, from);
      return result;
    };
    const get = (_, method) => (method === "then" ? undefined : (...args) => call(method, args));
    return new Proxy({}, { get });
  },
});

/** Returns a socket that is connected to `far` through the network. */
function relay(far, from, to) {
  const { 0: theirs, 1: near } = new WebSocketPair();
  let isOpen = true;
  let hasLost = false;
  state.links++;
  const close = () => {
    if (!isOpen) return;
    isOpen = false;
    state.links--;
    for (const socket of [near, far]) socket.close(1000);
  };
  const pass = (source, target) => {
    const arrive = (data) => {
      hasLost ||= isCut(from, to);
      if (state.hangs && isCut(from, to)) return;
      if (hasLost || target.readyState !== WebSocket.OPEN) close();
      else target.send(data);
    };
    // workerd runs one timer at a time, so a timer for each message would limit the throughput.
    const queue = [];
    const deliver = () => {
      while (queue[0]?.at <= Date.now()) queue.shift().task();
      if (queue.length > 0) setTimeout(deliver, queue[0].at - Date.now());
    };
    const delayed = (task) => {
      if (queue.push({ at: Date.now() + state.delayMs, task }) === 1) {
        setTimeout(deliver, state.delayMs);
      }
    };
    source.binaryType = "arraybuffer";
    source.addEventListener("message", ({ data }) => {
      state.messages++;
      delayed(() => arrive(data));
    });
    for (const event of ["close", "error"]) {
      source.addEventListener(event, () => delayed(close));
    }
    source.accept();
  };
  pass(near, far);
  pass(far, near);
  return theirs;
}

/** Makes the alarms of an object late, as they are on a busy platform. */
export function delayAlarms(storage) {
  const setAlarm = storage.setAlarm.bind(storage);
  storage.setAlarm = (time) => setAlarm(Number(time) + state.alarmDelayMs);
}

/** Counts the rows that an object writes. Cloudflare bills a change of the alarm as one row. */
export function countRows(storage) {
  const exec = storage.sql.exec.bind(storage.sql);
  storage.sql.exec = (...args) => {
    const cursor = exec(...args);
    state.rows += cursor.rowsWritten;
    return cursor;
  };
  for (const name of ["setAlarm", "deleteAlarm"]) {
    const change = storage[name].bind(storage);
    storage[name] = (...args) => {
      state.rows++;
      return change(...args);
    };
  }
}
