/**
 * The subset of the Durable Objects API that a node uses. It is declared here so that applications
 * do not need the Workers type definitions.
 */

/** The first argument of a Durable Object's constructor. */
export interface ObjectState {
  readonly id: { toString(): string };
  readonly storage: ObjectStorage;
  blockConcurrencyWhile?(callback: () => Promise<unknown>): unknown;
  /** Accepts a WebSocket that stays open while the object hibernates. */
  acceptWebSocket(socket: WorkerSocket, tags: string[]): void;
  getWebSockets(tag: string): WorkerSocket[];
  getTags?(socket: WorkerSocket): string[];
  /** Makes the platform answer a text message without waking the object. */
  setWebSocketAutoResponse(pair: { readonly request: string; readonly response: string }): void;
  getWebSocketAutoResponseTimestamp(socket: WorkerSocket): Date | null;
}

export interface ObjectStorage {
  readonly sql: SqlStorage;
  /** Runs `task` in a transaction, which is rolled back if `task` throws. */
  transactionSync<T>(task: () => T): T;
  /** The object's single alarm. Times are in ms since the epoch. */
  getAlarm(): Promise<number | null>;
  setAlarm(time: number): Promise<void>;
  deleteAlarm(): Promise<void>;
  /** Optional, because only regions use it. */
  deleteAll?(): Promise<void>;
}

export interface SqlStorage {
  exec(query: string, ...values: readonly SqlValue[]): Iterable<Record<string, SqlResult>>;
  readonly databaseSize: number;
}

export type SqlValue = string | number | Uint8Array;
export type SqlResult = string | number | ArrayBuffer | null;

/** A WebSocket in Workers. It cannot send or receive until accept() is called. */
export interface WorkerSocket extends WebSocket {
  accept(): void;
  /** Sets a value that survives hibernation. Throws if the value is too large. */
  serializeAttachment(value: unknown): void;
  deserializeAttachment(): unknown;
}

/** The response to a WebSocket upgrade request. */
export interface WorkerResponse extends Response {
  readonly webSocket: WorkerSocket | null;
}
