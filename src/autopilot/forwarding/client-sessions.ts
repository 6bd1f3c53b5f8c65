/** The sessions between instances that carry the channels of clients. */
import type { HostPort } from "../../base/host-port.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { InstanceLinks } from "../instance-links.ts";
import type { HostedClients } from "./hosted-clients.ts";
import { SessionStream } from "./session-stream.ts";

const PURPOSE = "client";

/** Serves the channels of other instances. `clients` returns undefined unless this is an owner. */
export function acceptClients(
  links: InstanceLinks,
  clients: () => HostedClients | undefined,
): void {
  links.serve(PURPOSE, (session) => {
    const stream = new SessionStream(session);
    const hosted = clients();
    if (hosted === undefined) session.close("this instance is not an owner");
    else hosted.accept(stream);
    return stream;
  });
}

/**
 * Resolves to a channel once the owner has proved the secret. Rejects like InstanceLinks.dial().
 * For the options, see SessionStream.
 */
export async function dialClient(
  links: InstanceLinks,
  owner: HostPort,
  { onAnswer, reading }: Partial<Pick<SessionStream, "onAnswer" | "reading">> = {},
): Promise<ByteStream> {
  let stream!: SessionStream;
  await links.dial(owner, PURPOSE, (session) => {
    stream = new SessionStream(session);
    stream.onAnswer = onAnswer;
    stream.reading = reading;
    return stream;
  });
  return stream;
}
