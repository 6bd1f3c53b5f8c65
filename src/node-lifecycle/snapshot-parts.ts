// The dependencies of a node's snapshot source and sink.

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import type { EntropyCipher } from "../codec/entropy-format.ts";
import type { RespRequestFace } from "../codec/resp-request.ts";
import type { CommandConnection } from "../native-snapshot/commands/pipeline.ts";
import type { RecordsLog } from "../native-snapshot/log-snapshot.ts";
import type { SnapshotSink, SnapshotSource } from "../native-snapshot/program-snapshots.ts";
import type { StagingParts } from "../native-snapshot/staged-bytes.ts";
import type { HomeParts } from "../native-snapshot/stored-snapshots.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES, type KernelExports } from "../store/kernel/kernel.ts";
import type { Transport } from "../transport/transport.ts";

/** The dependencies that a runtime provides for snapshots. */
export interface EntropyParts {
  readonly transport: Transport;
  readonly codec: EntropyFace & RespRequestFace;
  /** Undefined if streams are not encrypted. */
  readonly cipher: EntropyCipher | undefined;
  /** The address for incoming snapshots. Undefined if the node does not receive any. */
  readonly listen: HostPort | undefined;
  /** Opens temporary storage for a large stream until it is complete. */
  readonly openScratch: StagingParts["openScratch"];
  /** Creates an instance of kernel.wasm, in which the records of a ring are converted. */
  readonly loadRingKernel: () => KernelExports;
  /** Opens a client connection to the node, in database 0. */
  readonly connect: () => CommandConnection;
  /** An application-defined source and sink, which replace the node's data. */
  readonly source: SnapshotSource | undefined;
  readonly sink: SnapshotSink | undefined;
  /**
   * Returns the strict databases, which have their own table. Returns undefined if there are none
   * or they are not open yet.
   */
  readonly strict?: (() => OtherTables | undefined) | undefined;
  /** Returns true while a database is being made strict. */
  readonly isFenced?: ((database: number) => boolean) | undefined;
  /** Resolves to the activity of the clients of each member that is up, by member index. */
  readonly clientActivity: () => Promise<ReadonlyMap<number, ClientActivity>>;
  readonly home?: HomeParts["home"] | undefined;
}

export interface ClientActivity {
  /** The bytes that clients have sent since the start, without the node's own connections. */
  readonly inputBytes: number;
  /** The number of clients in a blocking command. */
  readonly blocked: number;
}

/** Databases that are stored outside the node's main table. */
export interface OtherTables extends RecordsLog {
  /** Resolves to true when the tables include every write acknowledged before the call. */
  isCaughtUp(): Promise<boolean>;
  /** The table of these databases. Undefined while the member has no state yet. */
  readonly store: EmbeddedStore | undefined;
  /** See DatabaseWait. */
  readonly databaseWait?:
    | { readonly expected: number; until(database: number): Promise<void> | undefined }
    | undefined;
}

/** The databases that every node has. A node with more has no other kind of database among them. */
export const ALL_DATABASES = Array.from({ length: DATABASES }, (_, database) => database);

export const inMemcached = (option: string): RingletError =>
  new RingletError(
    "ENTROPY_BEHIND",
    `snapshots are not supported with a memcached backend, because memcached cannot list its keys: remove --entropy-listen and --entropy-peers, or pass ${option} to createNode()`,
  );
