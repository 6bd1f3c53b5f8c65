/** Implements objectClient(), which calls a node in a Durable Object from a Worker. */
import { RingletError } from "../../base/errors.ts";
import { offAbort, onAbort } from "../../base/on-abort.ts";
import type { Timer } from "../../base/runtime.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import { readSignal } from "../../client/call-options.ts";
import { badArgument } from "../../client/not-sent.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";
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

/**
 * Returns the methods of a Durable Object with the same behavior as those of an embedded node. In
 * contrast to the stub's own methods, they accept the `signal` option, and their errors are
 * RingletErrors at every compatibility date. Throws RingletError BAD_SETTING for an invalid target.
 *
 * ```js
 * const store = objectClient(env.STORE.getByName("main"));
 * await store.execute(["BLPOP", "jobs", 0], { signal: request.signal });
 * ```
 *
 * @param target The object's stub, or a function that returns a new stub for each call. Cloudflare
 * preserves the order of calls only within one stub.
 */
export function objectClient(target: NodeStub | (() => NodeStub)): NodeObject {
  if (typeof target !== "function") checked(target);
  const stub = () => (typeof target === "function" ? checked(target()) : target);
  return clientOver(
    (method, args) => {
      const callee = stub();
      return callObject((send) => send(callee), { method, args });
    },
    (request) => stub().fetch(request),
  );
}

function checked(stub: NodeStub): NodeStub {
  if (typeof stub?.fetch === "function") return stub;
  throw new SettingError(
    "target",
    'expected the stub of a Durable Object, as in env.NAME.getByName("main")',
  );
}

/** Builds the methods of an object from one function that runs them all. */
export function clientOver(
  call: (method: Method, args: unknown[]) => Promise<unknown>,
  fetch: NodeObject["fetch"],
): NodeObject {
  const method =
    (name: Method) =>
    async (...args: unknown[]) =>
      call(name, args) as never;
  return {
    get: method("get"),
    set: method("set"),
    del: method("del"),
    execute: method("execute"),
    transaction: method("transaction"),
    fetch,
  };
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

async function sendTo(withStub: WithStub, call: ObjectCall): Promise<CallOutcome> {
  type Callee = NodeStub & { ringletCall: Send };
  try {
    return await withStub((stub) => (stub as Callee).ringletCall(call));
  } catch (cause) {
    throw notCloned(cause) ?? callFailed(cause);
  }
}

/** Returns the error for a call whose arguments RPC cannot copy, or undefined for other failures. */
export function notCloned(cause: unknown): RingletError | undefined {
  if ((cause as Error).name !== "DataCloneError") return undefined;
  return badArgument(`an argument cannot be sent to the object: ${cause}`, { cause });
}

/** Returns the error for a call that the platform has failed, for example by resetting the object. */
export const callFailed = (cause: unknown): RingletError =>
  new RingletError(
    "CLOSED",
    `the call to the Durable Object failed, and the command may have been run: ${cause}`,
    { cause },
  );
