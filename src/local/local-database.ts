/** The API of a local database. It is an ordinary client of a node, in every tab. */
import { FollowingClient } from "../client/following-client.ts";
import type { LiveSource, LocalLiveOptions } from "../client/live/live-api.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import { Embedding } from "./embedding.ts";
import { loaded } from "./loaded.ts";
import { LocalConnection } from "./local-connection.ts";
import { LocalQueries } from "./local-queries.ts";
import type { ClientParts, NodeAccess } from "./node-access.ts";
import type {
  ConnectForTransfer,
  ExportRdbOptions,
  ImportReport,
  RdbSource,
  Transfer,
} from "./transfer-api.ts";

export interface LocalDatabaseParts extends ClientParts {
  readonly loadTransfer: () => Promise<Transfer>;
  /** The format of the calls that have no option `as`. */
  readonly as?: AnyFormat | undefined;
}

/** A database without a server. Use openLocal() to open one. */
export class LocalDatabase<F extends AnyFormat = "bytes"> extends FollowingClient<F> {
  /** Creates a live query: a read command that runs again when one of its keys changes. */
  readonly live: LiveSource<LocalLiveOptions>["live"];
  /** The connection point for upstashRequester() and ioredisOptions(). */
  readonly served: Embedding;
  readonly #access: NodeAccess;
  readonly #loadTransfer: LocalDatabaseParts["loadTransfer"];
  readonly #connect: ConnectForTransfer;
  readonly #queries: LocalQueries;
  #closed: Promise<void> | undefined;

  constructor(parts: LocalDatabaseParts) {
    const { runtime, codec, access } = parts;
    super({
      runtime,
      as: parts.as,
      name: "local",
      password: () => "",
      connect(introduce) {
        const client = new LocalConnection(codec, access.dial());
        introduce(client);
        return client;
      },
    });
    this.#access = access;
    this.#loadTransfer = parts.loadTransfer;
    this.#connect = (closed) => {
      this.check({});
      return new LocalConnection(codec, access.dial(), closed);
    };
    this.served = new Embedding(parts);
    this.#queries = new LocalQueries(runtime, (database) => this.connections.open({ database }));
    this.live = this.#queries.create as typeof this.live;
  }

  /** True if the database runs in this tab or worker, and false if it runs in another one. */
  get isOwner(): boolean {
    return this.#access.isOwner ?? true;
  }

  /**
   * Returns an RDB file with all keys, function libraries and definitions of search indexes, as they
   * are at one moment. Writes wait until the export has finished.
   *
   * Rejects with RingletError BAD_SETTING, CLOSED, LOAD_FAILED or RDB_REFUSED.
   */
  async exportRdb(options: ExportRdbOptions = {}): Promise<Blob> {
    return (await this.#transfer()).exportRdb(this.#connect, options);
  }

  /**
   * Imports an RDB file of Ringlet, Redis or Valkey. Its keys replace those with the same names. The
   * whole file and the free space are checked first.
   *
   * After RingletError RDB_BROKE_OFF, a part of the file has been imported, and it is safe to import
   * it again. After VERIFICATION_FAILED, the file has been imported, but the named keys differ from
   * their digests. No key has been written after any other error, such as RDB_BROKEN, RDB_UNKNOWN
   * or RDB_DOES_NOT_FIT.
   */
  async importRdb(file: RdbSource): Promise<ImportReport> {
    return (await this.#transfer()).importRdb(this.#connect, file);
  }

  /** Loads the code. A transfer has its own connections, so it first waits for earlier calls. */
  async #transfer(): Promise<Transfer> {
    const loading = loaded("export and import", this.#loadTransfer());
    return (await Promise.all([loading, this.execute(["PING"])]))[0];
  }

  /** Closes the database. Pending calls reject with CLOSED. */
  override close(): Promise<void> {
    this.#queries.close();
    this.served.close();
    this.#closed ??= super.close().then(() => this.#access.close());
    return this.#closed;
  }
}
