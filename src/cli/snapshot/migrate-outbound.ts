// Connects `ringlet migrate` to its two sides if the source is a Ringlet node.

import type { Progress } from "../../backup/progress.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { Codec } from "../../codec/codec.ts";
import { OutboundMigration } from "../../migration/outbound/outbound-migration.ts";
import type { Endpoint, SideName } from "../../migration/outbound/side-connection.ts";
import { addressOf, type NodeAccess } from "../connect/node-access.ts";
import { NodeSession } from "../connect/node-session.ts";
import type { MigrateOptions } from "./migrate-options.ts";
import { openSides } from "./migration-sides.ts";

export function outboundMigration(
  { source, target, server }: Extract<MigrateOptions, { action: "run" }>,
  codec: Codec,
  progress: Progress,
): OutboundMigration {
  const endpointOf = (name: SideName, access: NodeAccess): Endpoint => ({
    name,
    at: addressOf(access),
    progress,
    dial: (address) => NodeSession.openForKeys(accessAt(access, address), codec),
  });
  return new OutboundMigration({
    source: endpointOf("source", source),
    target: endpointOf("target", target),
    server,
    progress,
    openSides: (opened, from, to) =>
      openSides(accessAt(source, from), accessAt(target, to), { codec, progress, opened }),
  });
}

/** Members advertise only TCP addresses, which a WebSocket or an instance's login cannot use. */
const accessAt = (access: NodeAccess, node: HostPort | undefined): NodeAccess =>
  node === undefined || (access.web ?? access.instance) !== undefined
    ? access
    : { ...access, node };
