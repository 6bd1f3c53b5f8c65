/** Implements objectClient(), which calls a node in a Durable Object from a Worker. */
import { RingletError } from "../../base/errors.ts";
import { offAbort, onAbort } from "../../base/on-abort.ts";
import { readOptions } from "../../base/options/options.ts";
import { choice } from "../../base/options/readers.ts";
import type { Timer } from "../../base/runtime.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import {
  type AnySetOptions,
  type As,
  type DefaultFormat,
  ofCall,
  readSignal,
} from "../../client/call-options.ts";
import { setValueOf } from "../../client/json-values.ts";
import { badArgument } from "../../client/not-sent.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";
import type { Reply } from "../../client/plain-reply.ts";
import { type AnyFormat, formatReply, REPLY_FORMATS } from "../../client/reply-format.ts";
import { wayOf } from "../../client/shared-commands.ts";
import { realTimer } from "../web/real-time.ts";
import type { NodeObject } from "./object-api.ts";
import {
  type CallOutcome,
  type Method,
  type ObjectCall,
  OPTIONS_AT,
  resultOf,
} from "./object-calls.ts";

/** The stub of a Durable Object whose class comes from nodeObject() or memberObject(). */
export interface NodeStub {
  // biome-ignore lint/suspicious/noExplicitAny: Workers declare their own Request and Response types.
  fetch(request: any): Promise<any>;
}

/** How long an aborted call waits for the object to confirm that it was cancelled, in ms. */
const CONFIRM_MS = 1000;

const BROKEN_STUB =
  ". A stub fails for good after a reset of its object. For a client that recovers, pass a function: objectClient(() => env.NAME.getByName(name))";

/** Returns the methods of a Durable Object, whose calls return the format `as` by default. */
export function objectClient<F extends AnyFormat = "bytes">(
  target: NodeStub | (() => NodeStub),
  options: As<F>,
): NodeObject<DefaultFormat<F>>;
/**
 * Returns the methods of a Durable Object with the same behavior as those of an embedded node. In
 * contrast to the stub's own methods, they accept the `signal` option, and their errors are
 * RingletErrors at every compatibility date. Throws RingletError BAD_SETTING for an invalid target.
 *
 * ```js
 * const store = objectClient(() => env.STORE.getByName("main"));
 * await store.execute(["BLPOP", "jobs", 0], { signal: request.signal });
 * ```
 *
 * @param target The object's stub, or a function that returns a new stub for each call. Cloudflare
 * preserves the order of calls only within one stub, but a stub fails for good once its object has
 * been reset.
 */
export function objectClient<_F extends AnyFormat = "bytes">(
  target: NodeStub | (() => NodeStub),
): NodeObject;
export function objectClient(target: NodeStub | (() => NodeStub), options?: object): unknown {
  if (typeof target !== "function") checked(target);
  const stub = () => (typeof target === "function" ? checked(target()) : target);
  const advice = typeof target === "function" ? "" : BROKEN_STUB;
  return clientOver(
    (method, args) => {
      const callee = stub();
      return callThrough((call) => sendTo((send) => send(callee), call, advice), { method, args });
    },
    (request) => stub().fetch(request),
    formatAmong(options),
  );
}

/**
 * Validates the options of a client that has only `as`. Ignores the index that Array.prototype.map()
 * passes. Throws SettingError.
 */
export function formatAmong(options: unknown): AnyFormat | undefined {
  if (options === undefined || typeof options === "number") return undefined;
  return readOptions({ as: choice(REPLY_FORMATS) }, options).as;
}

function checked(stub: NodeStub): NodeStub {
  if (typeof stub?.fetch === "function") return stub;
  throw new SettingError(
    "target",
    'expected the stub of a Durable Object, as in env.NAME.getByName("main")',
  );
}

/** Builds the methods of an object from one function that runs them all. `format` is the default for `as`. */
export function clientOver(
  call: (method: Method, args: unknown[]) => Promise<unknown>,
  fetch: NodeObject["fetch"],
  format: AnyFormat | undefined,
): NodeObject {
  const method =
    (name: Method) =>
    async (...args: unknown[]) => {
      if (name === "set") args[1] = setValueOf(args[1], format);
      const options = formattedOptions(name, args);
      const as = options && (options.as ?? format);
      if (as === undefined) return call(name, args) as never;
      // RPC would lose the errors inside objects, so the caller converts the maps.
      const sent = args.slice(0, OPTIONS_AT[name]);
      sent[OPTIONS_AT[name]] = { ...options, as: as === "plain" ? "text" : as };
      if (as !== "plain") return call(name, sent) as never;
      return formatReply((await call(name, sent)) as Reply, as) as never;
    };
  return {
    get: method("get"),
    set: method("set"),
    del: method("del"),
    execute: method("execute"),
    transaction: method("transaction"),
    fetch,
  };
}

/** Returns the options of a call. Undefined if it returns no stored string, or if they are invalid. */
function formattedOptions(method: Method, args: unknown[]): AnySetOptions | undefined {
  const given = args[OPTIONS_AT[method]];
  const options: AnySetOptions = (method === "get" ? ofCall(given, args.slice(2)) : given) ?? {};
  const hasStrings = method === "set" ? options.get : method !== "del";
  return hasStrings && typeof options === "object" ? options : undefined;
}

/** Sends a call to an object. The `signal` among its options cancels the command in the object. */
export const callObject = (withStub: WithStub, call: ObjectCall): Promise<unknown> =>
  callThrough((prepared) => sendTo(withStub, prepared), call);

/** Calls `send` with the object's stub. */
type WithStub = (send: (stub: NodeStub) => Promise<CallOutcome>) => Promise<CallOutcome>;

type Send = (call: ObjectCall) => Promise<CallOutcome>;

/** Like callObject(), but `send` delivers the call. */
export async function callThrough(send: Send, call: ObjectCall): Promise<unknown> {
  const { method } = call;
  const args = [...call.args];
  const signal = method === "claim" ? undefined : takeSignal(args, OPTIONS_AT[method]);
  if (signal?.aborted) {
    const message = "the command was aborted before it was sent";
    throw new RingletError("NOT_SENT", message, { cause: signal.reason });
  }
  // An error of the application's callback is thrown as it is, and not as a copy made by RPC.
  let ownError: { readonly error: unknown } | undefined;
  const [first] = args;
  if (method === "transaction" && typeof first === "function") {
    args[0] = async () => {
      try {
        return await first();
      } catch (error) {
        ownError = { error };
        throw new Error("the function that returns the commands has failed");
      }
    };
  }
  const mayBlock = method === "execute" && wayOf(first as CommandArgument[]) !== "shared";
  const outcome =
    signal === undefined && !mayBlock
      ? await send({ ...call, args })
      : await sendCancellable(send, { ...call, args }, signal);
  if (ownError !== undefined) throw ownError.error;
  try {
    return resultOf(outcome);
  } catch (error) {
    throw signal?.aborted && (error as RingletError).code === "ABORTED" ? aborted(signal) : error;
  }
}

/** Removes the signal from the options at `args[at]`, and returns it. */
function takeSignal(args: unknown[], at: number): AbortSignal | undefined {
  const options = args[at];
  if (typeof options !== "object" || options === null) return undefined;
  const { signal, ...others } = options as { signal?: unknown };
  args[at] = others;
  return signal === undefined || signal === null ? undefined : readSignal(signal, "signal");
}

/**
 * Sends a call that ends when the signal aborts or this Worker exits. The object decides whether
 * the abort came in time, so that an element that BLPOP has already removed is still returned.
 */
function sendCancellable(
  send: Send,
  call: ObjectCall,
  signal: AbortSignal | undefined,
): Promise<CallOutcome> {
  let abandon = () => {};
  const abandoned = new Promise<void>((resolve) => {
    abandon = resolve;
  });
  return new Promise((resolve, reject) => {
    let timer: Timer | undefined;
    const abort = () => {
      abandon();
      timer = realTimer(CONFIRM_MS, () => reject(aborted(signal!)));
    };
    onAbort(signal, abort);
    send({ ...call, whenAbandoned: () => abandoned })
      .finally(() => {
        offAbort(signal, abort);
        timer?.cancel();
        abandon();
      })
      .then(resolve, reject);
  });
}

const aborted = ({ reason: cause }: AbortSignal): RingletError =>
  new RingletError("ABORTED", "the command was aborted; it may have been run", { cause });

async function sendTo(withStub: WithStub, call: ObjectCall, advice = ""): Promise<CallOutcome> {
  type Callee = NodeStub & { ringletCall: Send };
  try {
    return await withStub((stub) => (stub as Callee).ringletCall(call));
  } catch (cause) {
    throw notCloned(cause) ?? callFailed(cause, advice);
  }
}

/** Returns the error for a call whose arguments RPC cannot copy, or undefined for other failures. */
export function notCloned(cause: unknown): RingletError | undefined {
  if ((cause as Error).name !== "DataCloneError") return undefined;
  return badArgument(`an argument cannot be sent to the object: ${cause}`, { cause });
}

/** Returns the error for a call that the platform has failed, for example by resetting the object. */
export const callFailed = (cause: unknown, advice = ""): RingletError =>
  new RingletError(
    "CLOSED",
    `the call to the Durable Object failed, and the command may have been run: ${`${cause}`.replace(/\.$/, "")}${advice}`,
    { cause },
  );
