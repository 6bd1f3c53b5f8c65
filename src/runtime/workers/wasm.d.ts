/** A static import of a WebAssembly file is a compiled module on workerd. */
declare module "*.wasm" {
  const module: WebAssembly.Module;
  export default module;
}

declare module "cloudflare:workers" {
  /** What makes the methods of an object callable from elsewhere in a Worker. */
  export class DurableObject<Env> {
    protected readonly ctx: import("./platform.ts").ObjectState;
    protected readonly env: Env;
    constructor(state: import("./platform.ts").ObjectState, env: Env);
  }
}

/** Two ends of a WebSocket: one for who asked for it, one for the object. */
declare const WebSocketPair: new () => Record<0 | 1, import("./platform.ts").WorkerSocket>;

/** A pipe for bytes that the runtime implements natively. */
declare const IdentityTransformStream: new () => TransformStream<Uint8Array, Uint8Array>;
