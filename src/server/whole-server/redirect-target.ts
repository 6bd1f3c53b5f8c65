// Delivers the invalidations of CLIENT TRACKING … REDIRECT to a client of another member.

import { RespWriter } from "../../codec/resp-writer.ts";
import type { CommandHost } from "../session-command.ts";
import type { RemoteTarget } from "../tracking/invalidations.ts";
import type { AskMembers, InvalidationMessage } from "./messages.ts";

type TargetAddress = Pick<InvalidationMessage, "clientId"> & { readonly member: number };

export class RedirectTarget implements RemoteTarget {
  isClosed = false;
  unsentBytes = 0;
  readonly #ask: AskMembers;
  readonly #address: TargetAddress;

  constructor(ask: AskMembers, address: TargetAddress) {
    this.#ask = ask;
    this.#address = address;
  }

  push(write: (to: RespWriter) => void, onClosed: () => void): void {
    const encode = (protocol: 2 | 3) => {
      const writer = new RespWriter();
      writer.protocol = protocol;
      write(writer);
      return writer.view();
    };
    const { member, ...client } = this.#address;
    const bytes = { 2: encode(2), 3: encode(3) };
    this.unsentBytes += bytes[2].length;
    const message = { kind: "invalidate", ...client, bytes } as const;
    void this.#ask({ to: member, message }).then(({ results }) => {
      this.unsentBytes -= bytes[2].length;
      if (this.isClosed || results[0]?.result === true) return;
      this.isClosed = true;
      onClosed();
    });
  }
}

/** Runs on the target's member. Returns false if the target has disconnected. */
export function deliverInvalidations(host: CommandHost, message: InvalidationMessage): boolean {
  const client = host.clients.get(message.clientId);
  if (client === undefined || client.session.closing) return false;
  const limit = host.settings.get("subscriberLimitBytes");
  if (limit !== 0 && client.unsentBytes > limit) {
    client.cutOff(`client-output-buffer-limit pubsub: ${limit}`);
    return false;
  }
  if (client.protocol === 3 || client.session.isSubscribed)
    client.pushBytes(message.bytes[client.protocol]);
  return true;
}
