// Implements `ringlet migrate`. The subcommands `status` and `cutover` communicate with the running
// migration through its marker key on the target, so they work from any machine.

import { setTimeout } from "node:timers/promises";
import { MigrationError } from "../../backup/migration-errors.ts";
import {
  findMarker,
  hasLease,
  isRunning,
  joinMigration,
  MARKER_KEY,
  type Marker,
  readMarker,
  removeMarker,
  writeMarker,
} from "../../backup/migration-marker.ts";
import { Progress } from "../../backup/progress.ts";
import { NoAnswerError, NodeConnection } from "../../backup/rdb/node-connection.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { Codec } from "../../codec/codec.ts";
import type { OutboundMigration } from "../../migration/outbound/outbound-migration.ts";
import type { OpenSides } from "../../migration/replication/cutover-check.ts";
import { Migration } from "../../migration/replication/migration.ts";
import { type Source, SourceConnection } from "../../migration/replication/source-connection.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { StopRequest } from "../../runtime/node/stop-request.ts";
import { loadCodec } from "../../runtime/node/wasm/whole-codec.ts";
import { SOURCE_PASSWORD_VARIABLE } from "../arguments/environment.ts";
import { addressOf, type NodeAccess } from "../connect/node-access.ts";
import { dial, NodeSession, tlsFailure } from "../connect/node-session.ts";
import { CannotMigrateError } from "../refusals.ts";
import type { CutoverRequest, MigrateOptions } from "./migrate-options.ts";
import { openSides } from "./migration-sides.ts";
import { ProgressLines, type ProgressStream } from "./progress.ts";

const POLL_MS = 50;
/** The time after which `cutover` gives up on a migration without a heartbeat or a lease. */
const SILENCE_MS = 8000;
const STILL_PAUSED = "The source may still be paused: if writes stay blocked, run CLIENT UNPAUSE. ";
const START_AGAIN = "To start again, run ringlet migrate with --replace";

/**
 * Runs the command, and resolves to its last line. `stopped` resolves to interrupt a migration, and
 * defaults to SIGINT and SIGTERM. Rejects with CannotMigrateError or CannotAskError.
 */
export async function migrate(
  options: MigrateOptions,
  stream: ProgressStream = process.stderr,
  stopped?: Promise<unknown>,
): Promise<string> {
  const codec = loadCodec();
  const lines = new ProgressLines(stream);
  const progress = new Progress(lines);
  const connect = async (access = options.target) => {
    const { client, at } = await NodeSession.openForKeys(access, codec);
    const node = new NodeConnection(client, at, progress);
    // In a ring, each read must see the writes before it. Other nodes have no levels.
    await node.ask("RINGLET", "CONSISTENCY", "dc_quorum", "dc_quorum");
    await joinMigration(node);
    return node;
  };
  let node: NodeConnection | undefined;
  try {
    node = await connect();
    if (options.action !== "run") {
      const owner = await markerOwner(node);
      if (owner !== undefined) {
        node.close();
        node = await connect({ ...options.target, node: owner });
      }
      return await (options.action === "status" ? status(node) : cutOver(node, options.request));
    }
    const source = sourceOf(options.source);
    let migration: Migration | OutboundMigration;
    if (await isRinglet(source, codec, options.server)) {
      node.close();
      const { outboundMigration } = await import("./migrate-outbound.ts");
      migration = outboundMigration(options, codec, progress);
    } else {
      const sides: OpenSides = (opened, primary) =>
        openSides(options.source, options.target, { codec, progress, opened }, primary);
      const parts = { source, codec, progress, connect: () => connect(), openSides: sides };
      migration = new Migration({ ...parts, control: node });
    }
    void (stopped ?? new StopRequest().requested).then(() => migration.stop());
    return await migration.run(options.replaces);
  } catch (cause) {
    if (cause instanceof NoAnswerError) throw new CannotMigrateError(cause.message, { cause });
    if (!(cause instanceof RingletError)) throw cause;
    throw new CannotMigrateError(`${cause.message} (${cause.code})`, { cause });
  } finally {
    node?.close();
    lines.clear();
  }
}

/** Resolves to the primary that has the marker, if `node` is another node of a Redis Cluster. */
async function markerOwner(node: NodeConnection): Promise<HostPort | undefined> {
  const error = errorOf(await node.ask("EXISTS", MARKER_KEY)) ?? "";
  const [, host, port] = /^MOVED \d+ (.+):(\d+)$/.exec(error) ?? [];
  return host === undefined ? undefined : { host, port: Number(port) };
}

/** Rejects with SourceError, or with MigrationError if --target is given for another source. */
async function isRinglet(source: Source, codec: Codec, server: string | undefined) {
  const connection = await SourceConnection.open(source, codec);
  const info = await connection.info().finally(() => connection.close());
  if (info.has("ringlet_version") || server === undefined) return info.has("ringlet_version");
  throw new MigrationError(
    "MIGRATION_BAD_SOURCE",
    `--target is for leaving Ringlet, but the source at ${source.at} is not a Ringlet node. Check --from and --node, and leave out --target to copy into Ringlet`,
  );
}

function sourceOf(access: NodeAccess): Source {
  const { user = "", password = "", passwordFrom, tls } = access;
  return {
    at: addressOf(access),
    dial: (node) =>
      dial({ ...access, node: node ?? access.node }).catch((cause: NodeJS.ErrnoException) => {
        const why = tls && "code" in cause && tlsFailure(cause, "--from", "--from-");
        throw why ? new Error(why, { cause }) : cause;
      }),
    tlsAdvice: tlsAdviceOf(access),
    login: () => ({ user, password }),
    loginAdvice:
      passwordFrom === undefined
        ? `Set ${SOURCE_PASSWORD_VARIABLE} to its password`
        : `Check the credentials in ${passwordFrom}`,
  };
}

function tlsAdviceOf({ tls }: NodeAccess): string {
  if (tls === undefined) return "If it requires TLS, use a rediss:// URL";
  return tls.certFile === undefined
    ? "If it requires a client certificate, give --from-cert and --from-key"
    : "Check that it trusts the certificate in --from-cert";
}

async function status(node: NodeConnection): Promise<string> {
  const marker = await findMarker(node);
  if (marker.state === undefined) return `there is no unfinished migration at ${node.at}`;
  requireNotFailed(marker);
  if (marker.state !== "complete" && !(await isRunning(node, marker))) throw notRunning(marker);
  return marker.detail ?? marker.state;
}

async function cutOver(node: NodeConnection, request: CutoverRequest): Promise<string> {
  const none = () =>
    new CannotMigrateError(
      `there is no migration at ${node.at}, which has no key ${MARKER_KEY}. Start one with ringlet migrate --from`,
    );
  let marker = await findMarker(node);
  if (marker.state === undefined) throw none();
  // An earlier command may have left a request that crossed its refusal.
  await writeMarker(node, { refusal: "", request: "" });
  // Polls are counted, so that a stall of the target does not look like silence.
  let silentPolls = 0;
  for (;;) {
    const { heartbeat } = marker;
    marker = await readMarker(node);
    requireNotFailed(marker);
    if (marker.state === "complete") {
      await removeMarker(node);
      return marker.detail!;
    }
    if (marker.refusal) throw new CannotMigrateError(marker.refusal);
    if (marker.heartbeat !== heartbeat) silentPolls = 0;
    if (++silentPolls * POLL_MS > SILENCE_MS && !(await hasLease(node))) {
      if (marker.state === undefined) throw none();
      await writeMarker(node, { request: "" });
      throw notRunning(marker);
    }
    // The migration removes each request, so none remains if this command is interrupted.
    if (marker.state === "following" && !marker.request) {
      await writeMarker(node, { request });
    }
    node.progress.show(() => `waiting for the cut-over: ${marker.detail ?? "copying"}`);
    await setTimeout(POLL_MS);
  }
}

function requireNotFailed({ state, source, detail }: Marker): void {
  if (state !== "failed") return;
  throw new CannotMigrateError(
    `the migration from ${source} has failed, and the target is incomplete: ${detail}. ${START_AGAIN}`,
  );
}

const notRunning = ({ source, state }: Marker) =>
  new CannotMigrateError(
    `the migration from ${source} does not respond, and the target is incomplete. Check that ringlet migrate still runs. ${state === "cutting over" ? STILL_PAUSED : ""}${START_AGAIN}`,
  );
