/// <reference lib="esnext.disposable" preserve="true" />
/**
 * Empty declarations of platform types, so that the package's declarations compile in projects
 * without DOM or Node.js types. If the real types are present, these declarations merge with them
 * and add nothing. Every entry point references this file.
 */
export {};

declare global {
  interface AbortSignal {}
  interface AddEventListenerOptions {}
  interface Blob {}
  interface Event {}
  interface EventListenerObject {}
  interface EventTarget {}
  interface Request {}
  interface RequestInit {}
  interface Response {}
  interface SubtleCrypto {}
  interface TransformStream<I, O> {}
  interface URL {}
  interface WebSocket {}
  namespace WebAssembly {
    interface Global {}
    interface Memory {}
    interface Module {}
  }
}
