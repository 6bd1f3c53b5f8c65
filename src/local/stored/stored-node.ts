/** Runs a node whose data is in a PageStore, for as long as its tab owns the database. */
import { RingletError } from "../../base/errors.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { NodeParts } from "../../node-lifecycle/node.ts";
import { openTable } from "../../node-lifecycle/open-disk-table.ts";
import type { PageStore, PageWitness } from "../../offline/platform.ts";
import { HeldStream } from "../../store/disk/held-stream.ts";
import { readManifest } from "../../store/disk/manifest.ts";
import { SingleFile } from "../../store/disk/single-file.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { Commits } from "./commits.ts";
import { DeferredDisk, DeferredPersistence } from "./deferred-disk.ts";
import { outcomeUnknown, ownerChanged, storeDeleted, storeError } from "./errors.ts";
import { DEPOSED, type Operation, Records } from "./records.ts";

/** The parts of a node that make it persistent. */
export type NodeStorage = Required<Pick<NodeParts, "table" | "persistence" | "defaults">>;

export interface StoredNodeParts {
  /** The name of the database, for messages. */
  readonly name: string;
  readonly store: PageStore;
  /** Holds a text while the database exists, so that a deletion is noticed at the next start. */
  readonly witness: PageWitness;
  readonly runtime: { now(): number };
  /** Creates and starts a node. The endOfTurn() of its runtime must use a microtask. */
  readonly startNode: (storage: NodeStorage) => Promise<ServedNode>;
}

export interface StoredNode {
  /** The revision of the stored data at the start. A later owner has no lower one. */
  readonly revision: number;
  /** Serves a client. Its replies and pushes wait until the changes before them are stored. */
  accept(stream: ByteStream): void;
  /** Resolves when the commands that have run are stored and answered. */
  idle(): Promise<void>;
  /** Never rejects. */
  close(): Promise<void>;
}

const DEFAULTS = { rewriteMinBytes: 256 * 1024, diskReserveBytes: 1024 };

/**
 * Takes the database over and loads it. Rejects with a RingletError. `failed` is called if the node
 * cannot go on, with the error for the commands that it has not answered. Close the node then.
 */
export async function startStoredNode(
  { name, store, witness, runtime, startNode }: StoredNodeParts,
  failed: (error: RingletError) => void,
): Promise<StoredNode> {
  const records = new Records(store, name);
  let startFailure: RingletError | undefined;
  let onFailure = (error: RingletError) => {
    startFailure = error;
  };
  const commits = new Commits(
    records,
    () => runtime.now(),
    (error) => onFailure(error),
  );
  const add = (operation: Operation) => commits.add(operation);
  let served: ServedNode | undefined;
  const close = async () => {
    // After a trap, closing reports the trap again.
    await served?.close().catch(() => {});
    await commits.idle();
  };
  try {
    const storage = await records.claim((contents) => {
      if (contents.table.length === 0 && witness.read() !== undefined) throw storeDeleted(name);
      const disk = new DeferredDisk(contents, add);
      // This refuses a later version before anything is written.
      readManifest(disk);
      return { table: tableOn(disk), persistence: new DeferredPersistence(contents, add) };
    });
    served = await startNode({ ...storage, defaults: DEFAULTS });
    await commits.idle();
    if (startFailure !== undefined) throw startFailure;
  } catch (error) {
    await close();
    throw storeError(name, error);
  }
  witness.write("stored");
  onFailure = (error) => failed(forCommands(name, error));
  served.node.traps.onTrap(() => failed(outcomeUnknown("the local database crashed")));
  return {
    revision: records.revision,
    accept: (stream) => void served.accept(new HeldStream(stream, commits, "with the turn"), true),
    idle: () => commits.idle(),
    close,
  };
}

function tableOn(disk: DeferredDisk): NodeStorage["table"] {
  return (node) => {
    const opened = openTable(disk, node, {
      singleFile: (parts, restored, member) => new SingleFile({ ...parts, disk }, restored, member),
    });
    disk.finishReading();
    return opened;
  };
}

/** Returns the error for the commands whose IndexedDB transaction has failed. */
function forCommands(name: string, error: RingletError): RingletError {
  if (error.code === DEPOSED) return ownerChanged();
  if (error instanceof RingletError && error.code !== "STORE_FAILED")
    return storeError(name, error);
  // A browser can lose its connection to IndexedDB after a commit and before it reports that.
  return outcomeUnknown(`IndexedDB failed (${error.cause ?? error})`);
}
