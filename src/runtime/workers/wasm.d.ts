// Ambient type declarations for workerd.

/** On workerd, a static import of a WebAssembly file yields a compiled module. */
declare module "*.wasm" {
  const module: WebAssembly.Module;
  export default module;
}

declare module "cloudflare:workers" {
  /** The base class that exposes the methods of an object to Workers through RPC. */
  export class DurableObject<Env> {
    protected readonly ctx: import("./platform.ts").ObjectState;
    protected readonly env: Env;
    constructor(state: import("./platform.ts").ObjectState, env: Env);
  }
}

/** Creates the two ends of a WebSocket: one for the client and one for the object. */
declare const WebSocketPair: new () => Record<0 | 1, import("./platform.ts").WorkerSocket>;

/** A text message and its automatic response. */
declare const WebSocketRequestResponsePair: new (
  request: string,
  response: string,
) => { readonly request: string; readonly response: string };

/** A pipe for bytes that the runtime implements natively. */
declare const IdentityTransformStream: new () => TransformStream<Uint8Array, Uint8Array>;
